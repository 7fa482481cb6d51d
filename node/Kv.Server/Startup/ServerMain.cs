using Kv.Client;
using Kv.Files;
using Kv.Files.Log;
using Kv.Primitives;
using Kv.Server.Configuration;
using Kv.Server.Logging;
using Kv.Server.Opening;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Startup;

/// <summary>Runs the process as a server: reads the configuration, opens the log and starts the node.</summary>
internal static class ServerMain
{
    private const int ExitFailed = 1;
    private const int ExitRefused = 2;

    /// <param name="program">The program's name in messages.</param>
    public static async Task<int> RunAsync(string program, string[] arguments)
    {
        switch (ConfigurationReader.Read(arguments, Sources(program)))
        {
            case ConfigurationOutcome.Print print:
                Console.Out.Write(print.Output);
                return 0;
            case ConfigurationOutcome.Refuse refusal:
                Console.Error.Write(refusal.Error);
                return ExitRefused;
            case ConfigurationOutcome.Start start:
                int exitCode = await StartAsync(start, [program, .. CommandLineReader.HideSecrets(arguments)]);
                SignalExit.RaiseFor(exitCode);
                return exitCode;
            default:
                return ExitFailed;
        }
    }

    private static async Task<int> StartAsync(ConfigurationOutcome.Start start, string[] arguments)
    {
        if (!NodeLog.TryOpen(start.Configuration.Log, TimeProvider.System, out NodeLog? lines, out string? fault))
        {
            Console.Error.WriteLine(fault);
            return ExitFailed;
        }

        using (lines)
        {
            ILogger log = lines.CreateLogger("server");
            Log.Running(log, arguments);
            Notices.WriteTo(log, start.Notices);
            Log.ConfiguringPeers(log, start.Configuration.Member.ListenPeerUrls);
            Log.ConfiguringClients(log, start.Configuration.Member.ListenClientUrls);
            Notices.WriteTo(log, [new(LogLevel.Information, "starting an etcd server", start.Summary)]);
            return await RunAsync(start.Configuration, log, lines);
        }
    }

    private static async Task<int> RunAsync(NodeConfiguration configuration, ILogger log, NodeLog lines)
    {
        try
        {
            if (FipsMode.LacksProvider())
                throw new MemberExitException(ExitReason.Environment, FipsMode.MissingProvider);
            EmptyStartGuard.RequireNothingPending(new RealDisk(), configuration.Storage.Files);
            using var node = new Node(configuration, log, new ProcessControl(lines.Dispose));
            return await node.RunAsync();
        }
        catch (Exception fault) when (
            fault is CorruptDataException or BootstrapException or IOException or UnauthorizedAccessException
                or MemberExitException)
        {
            ExitReason reason = ExitReasons.Of(fault);
            Log.FailedToStart(log, fault as MemberExitException ?? new(reason, fault.Message, fault));
            return ExitFailed;
        }
    }

    private static bool HasData(StorageSettings storage)
    {
        try
        {
            return LogReader.Exists(new RealDisk(), storage.Files.Log);
        }
        catch (IOException)
        {
            return true; // opening the directory then logs the error
        }
    }

    private static ConfigurationSources Sources(string program) => new(
        ProcessInput.Variables(),
        UserFile.ReadText,
        HasData)
    {
        Program = program,
        IgnoreSystemAuthorities = SystemAuthorities.Ignore,
    };
}
