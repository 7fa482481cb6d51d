using System.Security.Cryptography;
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
        return FipsMode.ExplainFailureAsync(() => Task.FromResult(Run([.. ProcessInput.Arguments(arguments)])));
    }

    // The plugin's flag is read before the command line is parsed, because the commands are built with their writers.
    private static int Run(string[] arguments)
    {
        if (arguments is not ["archive", var command, EncryptedLog.Flag, var publicKey, .. var flags])
            return Run(arguments, Console.Out, Console.Error);
        using EncryptedLog? log = OpenLog(publicKey);
        return log is null ? 1 : Run(["archive", command, .. flags], log, log);
    }

    private static int Run(string[] arguments, TextWriter output, TextWriter error) =>
        new NodeCommands(new RealDisk(), output, error)
        {
            ProgramName = InvokedName.Own,
            BackupFormats = new BackupFormats(),
            ArchiveCommands = ArchiveCommands.All,
        }.Run(arguments);

    private static EncryptedLog? OpenLog(string publicKey)
    {
        try
        {
            return new EncryptedLog(Console.Out, publicKey);
        }
        catch (Exception fault) when (fault is FormatException or CryptographicException)
        {
            Console.Error.WriteLine("Error: the key for the output must be a P-256 public key in base64");
            return null;
        }
    }
}
