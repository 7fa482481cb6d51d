using System.Runtime.InteropServices;
using Kv.Client;
using Kv.Plugin.Commands;

namespace Kv.Plugin;

internal static class Program
{
    private static async Task<int> Main(string[] arguments)
    {
        using var interrupted = new CancellationTokenSource();
        using var onInterrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Interrupt);
        using var onTerminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Interrupt);
        using var onHangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, Interrupt);

        // kubectl asks a program of this name for completions.
        bool completes = Path.GetFileNameWithoutExtension(Environment.GetCommandLineArgs()[0]) == "kubectl_complete-kv";
        return await FipsMode.ExplainFailureAsync(
            () => new CommandTree(interrupted.Token).RunAsync(completes ? ["__complete", .. arguments] : arguments));

        // The first signal lets the command clean up. The second one ends it, but a terminal hangs up twice.
        void Interrupt(PosixSignalContext signal)
        {
            signal.Cancel = !interrupted.IsCancellationRequested || signal.Signal == PosixSignal.SIGHUP;
            interrupted.Cancel();
        }
    }
}
