using System.Runtime.InteropServices;

namespace Kv.Sandbox.Kubelet;

/// <summary>System calls that .NET lacks: signalling a process group and renaming a symlink.</summary>
internal static partial class SystemCalls
{
    public const int Term = 15;
    public const int Kill = 9;

    /// <summary>Signals a process group. Returns false if it does not exist.</summary>
    public static bool SendToGroup(int processId, int signal) => SendSignal(-processId, signal) == 0;

    public static bool Send(int processId, int signal) => SendSignal(processId, signal) == 0;

    /// <summary>Renames a file or symlink, replacing the target.</summary>
    /// <exception cref="IOException">The rename failed.</exception>
    public static void Rename(string from, string to)
    {
        if (RenameFile(from, to) != 0)
            throw new IOException($"{from} cannot become {to}: {Marshal.GetLastPInvokeErrorMessage()}");
    }

    [LibraryImport("libc", EntryPoint = "rename", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int RenameFile(string from, string to);

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static partial int SendSignal(int processId, int signal);
}
