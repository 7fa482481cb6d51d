using System.Runtime.InteropServices;

namespace Kv.Plugin;

/// <summary>Turns the signals that would end the plugin into a cancellation, so that a command can clean up, for
/// example by resuming a cluster that it has paused.</summary>
internal static class Interruption
{
    public const int ExitCode = 130;

    private static readonly CancellationTokenSource Source = new();

    // The handlers stay until the process ends, because a late signal would otherwise replace the exit code.
    private static readonly List<PosixSignalRegistration> Handlers = [];

    public static CancellationToken Listen()
    {
        PosixSignal[] signals = [PosixSignal.SIGINT, PosixSignal.SIGTERM, PosixSignal.SIGHUP];
        Handlers.AddRange(signals.Select(signal => PosixSignalRegistration.Create(signal, OnSignal)));
        return Source.Token;
    }

    private static void OnSignal(PosixSignalContext context)
    {
        context.Cancel = true;

        // Only a repeated Ctrl-C gives up the cleanup, because GNU timeout sends SIGTERM twice, and a closing terminal
        // does the same with SIGHUP. Unlike the signal's default action, Exit lets each ForwardedPort end its kubectl.
        if (Source.IsCancellationRequested && context.Signal == PosixSignal.SIGINT)
            Environment.Exit(ExitCode);
        Source.Cancel();
    }
}
