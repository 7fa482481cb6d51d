using System.CommandLine;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Client;
using static Kv.Benchmarks.Options.NumberOption;

namespace Kv.Benchmarks.Kubernetes;

/// <summary>The subcommand <c>nodes-carried</c>.</summary>
public sealed class NodesCarriedCommand
{
    private const int NodesMax = 2_000_000;

    private readonly Option<string[]> _endpoints = new("--endpoints")
    {
        Description = "The members' client URLs. The store must be empty, because the benchmark compacts it.",
        Required = true,
        AllowMultipleArgumentsPerToken = true,
    };

    private readonly Option<int[]> _processes = new("--pids")
    {
        Description = "The members' processes, to tell what they used.",
        AllowMultipleArgumentsPerToken = true,
    };

    private readonly Option<FileInfo> _authority = File("--cacert", "The CA of the members' certificates.");
    private readonly Option<FileInfo> _certificate = File("--cert", "The client's certificate.");
    private readonly Option<FileInfo> _key = File("--key", "The client's key.");
    private readonly Option<int> _pods = Number("--pods-per-node", 9, "0 means heartbeats only.", 0, 250);
    private readonly Option<int> _first = Number("--nodes", 1000, "The size of the first trial.", 1, NodesMax);
    private readonly Option<bool> _once = new("--once") { Description = "Run only the first trial." };
    private readonly Option<int> _seconds = Number("--seconds", 30, "The length of each trial.", 1, 86_400);

    private readonly Option<int> _warmup = Number(
        "--warmup-writes", 16_000, "Small writes that follow the creation of objects.", 0, 1_000_000);

    public Command Build()
    {
        var command = new Command("nodes-carried", "Finds the largest Kubernetes cluster whose load the store carries.")
        {
            _endpoints, _authority, _certificate, _key, _pods, _first, _once, _seconds, _warmup, _processes,
        };
        command.Validators.Add(given =>
        {
            if ((given.GetResult(_certificate) is null) != (given.GetResult(_key) is null))
                given.AddError("--cert and --key need each other.");
        });
        _endpoints.Validators.Add(given =>
        {
            foreach (string url in given.Tokens.Select(each => each.Value).Where(each => !IsWebUrl(each)))
                given.AddError($"--endpoints needs URLs with http or https, not '{url}'.");
        });
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        (TextWriter output, TextWriter error) =
            (parsed.InvocationConfiguration.Output, parsed.InvocationConfiguration.Error);
        using var store = new StoreClient(parsed.GetRequiredValue(_endpoints), () => ChannelOptions(parsed));
        var plane = new ControlPlane(new Profile(parsed.GetValue(_pods)), store, parsed.GetValue(_warmup));
        var duration = TimeSpan.FromSeconds(parsed.GetValue(_seconds));
        int[] processes = parsed.GetValue(_processes) ?? [];
        try
        {
            if (!await plane.IsStoreEmptyAsync(cancellationToken))
            {
                await error.WriteLineAsync("The store has keys. Use an empty one, because it will be compacted.");
                return 1;
            }

            await output.WriteLineAsync(TrialResult.Heading);
            int first = parsed.GetValue(_first);
            int carried = !parsed.GetValue(_once) ? await SizeSearch.RunAsync(first, NodesMax, IsCarriedAsync)
                : await IsCarriedAsync(first) ? first : 0;
            await output.WriteLineAsync($"\nnodes_carried {carried}");
            return 0;
        }
        catch (RpcException fault)
        {
            await error.WriteLineAsync($"The store failed while a trial was prepared: {fault.Status.Detail}");
            return 1;
        }

        async Task<bool> IsCarriedAsync(int nodes)
        {
            TrialResult result = await new Trial(plane, nodes, duration, processes).RunAsync(cancellationToken);
            await output.WriteLineAsync(result.ToString());
            return result.IsCarried;
        }
    }

    private GrpcChannelOptions ChannelOptions(ParseResult parsed)
    {
        string? Read(Option<FileInfo> file) => parsed.GetValue(file) is { } at
            ? System.IO.File.ReadAllText(at.FullName)
            : null;
        return ChannelTls.CreateOptions(
            Read(_authority), Read(_certificate) is { } own ? new KeyCertificatePair(own, Read(_key)!) : null);
    }

    private static bool IsWebUrl(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https";

    private static Option<FileInfo> File(string name, string description) =>
        new Option<FileInfo>(name) { Description = description }.AcceptExistingOnly();
}
