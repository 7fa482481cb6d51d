using System.Runtime.InteropServices;

namespace Kv.Files;

/// <summary>The limits that <c>ulimit</c>, systemd or a container runtime set for this process.</summary>
public static partial class ResourceLimits
{
    private const int OpenFilesResource = 7;
    private const int AddressSpaceResource = 9;

    /// <summary>The soft limit on open file descriptors.</summary>
    public static long OpenFiles => Soft(OpenFilesResource);

    /// <summary>The soft limit on address space, or <see cref="long.MaxValue"/> if there is none.</summary>
    public static long AddressSpaceBytes => Soft(AddressSpaceResource);

    /// <summary>Raises the soft limit on open files to the hard one, as Go programs do. The usual soft limit of 1,024
    /// protects only programs that call <c>select</c>. If the system refuses, the limit stays as it is.</summary>
    public static void RaiseOpenFiles()
    {
        Limit limit = Read(OpenFilesResource);
        _ = SetLimit(OpenFilesResource, limit with { Soft = limit.Hard });
    }

    private static long Soft(int resource) => (long)Math.Min(Read(resource).Soft, long.MaxValue);

    private static Limit Read(int resource)
    {
        Invariant.Require(GetLimit(resource, out Limit limit) == 0);
        return limit;
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, out Limit limit);

    [LibraryImport("libc", EntryPoint = "setrlimit")]
    private static partial int SetLimit(int resource, in Limit limit);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Limit(ulong Soft, ulong Hard);
}
