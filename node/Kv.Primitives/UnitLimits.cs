using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Kv.Primitives;

/// <summary>Detects the settings of a hardened systemd unit that would end a program without a message.</summary>
internal static partial class UnitLimits
{
    private const string Status = "/proc/self/status";
    private const int Readable = 1; // PROT_READ
    private const int Executable = 4; // PROT_EXEC
    private const int Private = 2; // MAP_PRIVATE
    private const nint MapFailed = -1;

    /// <summary>Whether a filter may kill the process for an unusual system call. A process cannot read its filter.
    /// The filters of container runtimes return an error instead.</summary>
    public static bool MayKillForCalls()
    {
        bool isInContainer =
            Environment.ProcessId == 1 || Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") is not null;
        return !isInContainer && File.Exists(Status) && File.ReadLines(Status).Contains("Seccomp:\t2");
    }

    /// <summary>Whether memory cannot be made executable, not even that of an executable file.</summary>
    public static bool DeniesNewCode(string program)
    {
        using SafeFileHandle file = File.OpenHandle(program);
        nint page = Map(0, 1, Readable, Private, file, 0);
        if (page == MapFailed)
            return false;
        bool isDenied = Protect(page, 1, Readable | Executable) != 0;
        _ = Unmap(page, 1);
        return isDenied;
    }

    [LibraryImport("libc", EntryPoint = "mmap")]
    private static partial nint Map(nint address, nint length, int access, int flags, SafeFileHandle file, long offset);

    [LibraryImport("libc", EntryPoint = "mprotect")]
    private static partial int Protect(nint address, nint length, int access);

    [LibraryImport("libc", EntryPoint = "munmap")]
    private static partial int Unmap(nint address, nint length);
}
