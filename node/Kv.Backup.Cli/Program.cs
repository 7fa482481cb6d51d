using Kv.Client;
using Kv.Files;
using Kv.Primitives;
using Kv.Tools.Commands;

namespace Kv.Backup.Cli;

/// <summary>kv-node's snapshot commands, plus the clouds, the formats and the archive that the server leaves out.
/// <see cref="BackupProgram"/> describes how kv-node hands a command to this program.</summary>
internal static class Program
{
    private static Task<int> Main(string[] arguments)
    {
        ProxyVariables.Install();
        var commands = new NodeCommands(new RealDisk(), Console.Out, Console.Error)
        {
            ProgramName = InvokedName.Own,
            BackupFormats = new BackupFormats(),
            ArchiveCommands = ArchiveCommands.All,
        };
        return FipsMode.ExplainFailureAsync(() => Task.FromResult(commands.Run(ProcessInput.Arguments(arguments))));
    }
}
