using Kv.Plugin.Commands;

namespace Kv.Plugin;

internal static class Program
{
    private static async Task<int> Main(string[] arguments)
    {
        using var interrupted = new CancellationTokenSource();
        Console.CancelKeyPress += (_, key) =>
        {
            // The first Ctrl-C lets the command clean up. The second one ends it.
            key.Cancel = !interrupted.IsCancellationRequested;
            interrupted.Cancel();
        };

        // kubectl asks a program of this name for completions.
        bool completes = Path.GetFileNameWithoutExtension(Environment.GetCommandLineArgs()[0]) == "kubectl_complete-kv";
        return await new CommandTree(interrupted.Token).RunAsync(completes ? ["__complete", .. arguments] : arguments);
    }
}
