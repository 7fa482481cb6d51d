using Kv.Client;
using Kv.Plugin.Commands;

namespace Kv.Plugin;

internal static class Program
{
    private static async Task<int> Main(string[] arguments)
    {
        CancellationToken interrupted = Interruption.Listen();

        // kubectl gets shell completions by running a program named kubectl_complete-kv, which may be a link to this
        // program.
        bool completes = Path.GetFileNameWithoutExtension(Environment.GetCommandLineArgs()[0]) == "kubectl_complete-kv";
        return await FipsMode.ExplainFailureAsync(
            () => new CommandTree(interrupted).RunAsync(completes ? ["__complete", .. arguments] : arguments));
    }
}
