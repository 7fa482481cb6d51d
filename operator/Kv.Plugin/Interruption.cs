using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Kv.Plugin;

/// <summary>Turns the signals that would end the plugin into a cancellation, so that a command can clean up, for
/// example by resuming a cluster that it has paused.</summary>
internal static class Interruption
{
    public const int ExitCode = 130;

    /// <summary>How long after the first signal a SIGINT counts as its copy. GNU timeout sends its signal twice, and
    /// programs that wrap the plugin pass on a Ctrl-C that has already reached it.</summary>
    private static readonly TimeSpan EchoMax = TimeSpan.FromSeconds(2);

    private static readonly CancellationTokenSource Source = new();
    private static readonly Lazy<Stopwatch> SinceFirstSignal = new(Stopwatch.StartNew);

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

        // Only a later Ctrl-C gives up the cleanup, because programs that lose patience send SIGKILL. Unlike the
        // signal's default action, Exit lets each ForwardedPort end its kubectl.
        if (SinceFirstSignal.Value.Elapsed > EchoMax && context.Signal == PosixSignal.SIGINT)
            Environment.Exit(ExitCode);
        Source.Cancel();
    }
}
