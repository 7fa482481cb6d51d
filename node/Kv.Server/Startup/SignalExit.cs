using System.Runtime.InteropServices;

namespace Kv.Server.Startup;

/// <summary>Ends the process by the signal that stopped it, as etcd does. Shells and container runtimes report 143
/// either way, but systemd counts exit code 143 as a failure and death by SIGTERM as a clean stop.</summary>
internal static partial class SignalExit
{
    private const int SignalOffset = 128;
    private const int Sigint = 2;
    private const int Sigterm = 15;
    private const nint DefaultAction = 0;

    /// <summary>Does not return if <paramref name="exitCode"/> stands for SIGINT or SIGTERM.</summary>
    public static void RaiseFor(int exitCode)
    {
        int signal = exitCode - SignalOffset;
        if (signal is not (Sigint or Sigterm))
            return;
        _ = SetAction(signal, DefaultAction);
        _ = Raise(signal);
    }

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint SetAction(int signal, nint action);

    [LibraryImport("libc", EntryPoint = "raise")]
    private static partial int Raise(int signal);
}
