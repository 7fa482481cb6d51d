using System.CommandLine;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Kv.Files;
using Kv.Primitives;
using Kv.Server.Configuration;
using Kv.Server.Crypto;
using Kv.Server.Logging;
using Kv.Tools.Commands;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Proxy;

/// <summary>etcd's subcommands <c>gateway</c> and <c>grpc-proxy</c>. The second only explains what to use.</summary>
internal sealed class ProxyCommands
{
    private const int ExitFailed = 1;

    private const string NoGrpcProxy =
        "kv-node does not include grpc-proxy. To give clients one address, run `etcd gateway start`. For caching, "
        + "namespaces or watch coalescing, run the grpc-proxy of an etcd release in front of kv-node.";

    private readonly Option<string> _listen = Text("--listen-addr", "127.0.0.1:23790", "host:port to listen on");
    private readonly Option<string> _retry = Text("--retry-delay", "1m0s", "time between checks of a failed endpoint");
    private readonly Option<string> _domain = Text("--discovery-srv", "", "domain whose SRV records name endpoints");
    private readonly Option<string> _service = Text("--discovery-srv-name", "", "suffix of the SRV service name");

    private readonly Option<string> _authorities =
        Text("--trusted-ca-file", "", "CA bundle that verifies discovered endpoints; default: the system's roots");

    private readonly Option<bool> _insecure = new("--insecure-discovery")
    {
        Description = "use discovered endpoints without verifying them",
    };

    private readonly Option<string[]> _endpoints = new("--endpoints")
    {
        Description = "comma-separated client endpoints of the members",
        DefaultValueFactory = _ => ["127.0.0.1:2379"],
    };

    public static bool IsCommand(string[] arguments) => arguments is ["gateway" or "grpc-proxy", ..];

    /// <summary>Returns the exit code, unless the gateway starts: it runs until a signal ends the process.</summary>
    public static Task<int> RunAsync(string[] arguments)
    {
        if (arguments is ["grpc-proxy", ..])
            return Task.FromResult(Fail(NoGrpcProxy));
        return GoCommandLine.Parse(new ProxyCommands().Build(), InvokedName.Etcd, arguments, Console.Error)
            ?.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null })
            ?? Task.FromResult(ExitFailed);
    }

    private static Option<string> Text(string name, string value, string description) =>
        new(name) { Description = description, DefaultValueFactory = _ => value };

    private static int Fail(string message)
    {
        Console.Error.WriteLine(message);
        return ExitFailed;
    }

    private RootCommand Build()
    {
        var start = new Command("start", "Starts the gateway")
        {
            _listen, _endpoints, _retry, _domain, _service, _insecure, _authorities,
        };
        start.SetAction((parsed, _) => StartAsync(parsed));
        return [new Command("gateway", "Forwards TCP connections to the reachable members of a cluster") { start }];
    }

    private async Task<int> StartAsync(ParseResult parsed)
    {
        string retry = parsed.GetRequiredValue(_retry);
        if (!GoDuration.TryParse(retry, out TimeSpan delay))
            return Fail($"invalid argument \"{retry}\" for \"--retry-delay\" flag: expected a duration such as 30s");
        var settings = new LogSettings { Level = LogLevel.Information, IsJson = true, Outputs = ["stderr"] };
        if (!NodeLog.TryOpen(settings, TimeProvider.System, out NodeLog? lines, out string? fault))
            return Fail(fault);

        using NodeLog owned = lines;
        using var sigterm = PosixSignalRegistration.Create(PosixSignal.SIGTERM, ExitIfInit);
        using var sigint = PosixSignalRegistration.Create(PosixSignal.SIGINT, ExitIfInit);
        ILogger log = lines.CreateLogger("gateway");
        try
        {
            ProxyTarget[] targets = await FindTargetsAsync(parsed, log);
            using Socket listener = ProxyAddresses.Listen(parsed.GetRequiredValue(_listen), targets);
            string[] addresses = [.. targets.Select(target => target.Address)];
            Systemd.NotifyReady(log);
            ProxyLog.Ready(log, addresses);
            await new TcpProxy(targets, ToPeriod(delay), new Random(), log).RunAsync(listener);
            return 0;
        }
        catch (IOException failure)
        {
            return Fail(failure.Message);
        }
    }

    // Zero means five minutes, as in etcd. The bounds are those of a timer.
    private static TimeSpan ToPeriod(TimeSpan delay) => delay == TimeSpan.Zero
        ? TimeSpan.FromMinutes(5)
        : TimeSpan.FromMilliseconds(Math.Clamp(delay.TotalMilliseconds, 1, int.MaxValue));

    // A signal's default action ends every process except the first one of a container.
    private static void ExitIfInit(PosixSignalContext signal)
    {
        if (Environment.ProcessId == 1)
            Environment.Exit(0);
    }

    // As in etcd, --endpoints applies if no discovered endpoint can be verified.
    private async Task<ProxyTarget[]> FindTargetsAsync(ParseResult parsed, ILogger log)
    {
        if (parsed.GetRequiredValue(_domain) is { Length: > 0 } domain)
        {
            bool isInsecure = parsed.GetValue(_insecure);
            string file = parsed.GetRequiredValue(_authorities);
            var authorities = isInsecure || file.Length == 0 ? null : CaFile.Read(file, UserFile.ReadBytes);
            var discovery = new SrvDiscovery(domain, parsed.GetRequiredValue(_service), authorities, log);
            if (await discovery.FindAsync(isInsecure) is { Length: > 0 } found)
                return found;
        }

        string[] listed = [.. parsed.GetRequiredValue(_endpoints).SelectMany(FlagItems.Split)];
        return listed.Length > 0
            ? Array.ConvertAll(listed, ProxyAddresses.ToTarget)
            : throw new IOException("no endpoints found: set --endpoints or --discovery-srv");
    }
}
