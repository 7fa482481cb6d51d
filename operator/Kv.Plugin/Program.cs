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

        // kubectl gets shell completions by running a program named kubectl_complete-kv, which may be a link to this
        // program.
        bool completes = Path.GetFileNameWithoutExtension(Environment.GetCommandLineArgs()[0]) == "kubectl_complete-kv";
        return await FipsMode.ExplainFailureAsync(
            () => new CommandTree(interrupted.Token).RunAsync(completes ? ["__complete", .. arguments] : arguments));

        // The first signal lets the command clean up, and a second signal ends the process. SIGHUP is the exception,
        // because a closing terminal sends it twice.
        void Interrupt(PosixSignalContext signal)
        {
            signal.Cancel = !interrupted.IsCancellationRequested || signal.Signal == PosixSignal.SIGHUP;
            interrupted.Cancel();
        }
    }
}
