using System.CommandLine;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Client;
using static Kv.Benchmarks.Options.NumberOption;

namespace Kv.Benchmarks.Kubernetes;

/// <summary>The subcommand <c>kubernetes</c>, which runs one trial. <c>nodes-carried.sh</c> searches the sizes.
/// </summary>
public sealed class TrialCommand
{
    private const int NodesMax = 2_000_000;

    private readonly Option<string[]> _endpoints = new("--endpoints")
    {
        Description = "The members' client URLs, separated by spaces. The store must be new, because it is compacted.",
        Required = true,
        AllowMultipleArgumentsPerToken = true,
    };

    private readonly Option<int[]> _processes = new("--pids")
    {
        Description = "The members' processes, with the leader first, to tell what they used.",
        AllowMultipleArgumentsPerToken = true,
    };

    private readonly Option<FileInfo> _authority = File("--cacert", "The CA of the members' certificates.");
    private readonly Option<FileInfo> _certificate = File("--cert", "The client's certificate.");
    private readonly Option<FileInfo> _key = File("--key", "The client's key.");
    private readonly Option<int> _pods = Number("--pods-per-node", 9, "0 means heartbeats only.", 0, 250);
    private readonly Option<int> _nodes = Number("--nodes", 1000, "The size of the cluster.", 1, NodesMax);
    private readonly Option<int> _seconds = Number("--seconds", 20, "The length of the quiet phase.", 1, 240);
    private readonly Option<int> _age = Number("--age", 0, "The compactions that a new store gets first.", 0, 100);
    private readonly Option<FileInfo> _device = File("--device", "The stat file of the members' disk in /sys.");

    private readonly Option<bool> _noStream = new("--no-stream")
    {
        Description = "List with Range, as Kubernetes 1.34 does. Otherwise lists try RangeStream first, as in 1.37.",
    };

    private readonly Option<DirectoryInfo> _disk = new Option<DirectoryInfo>("--disk")
    {
        Description = "A directory on the members' disk, to recognize its stalls.",
    }.AcceptExistingOnly();

    private readonly Option<bool> _fillOnly = new("--fill-only")
    {
        Description = "Only fill the store. A later trial of the same size can use it, or a restored snapshot of it.",
    };

    public Command Build()
    {
        var command = new Command("kubernetes", "Prints whether the store carries the load of a Kubernetes cluster.")
        {
            _endpoints, _authority, _certificate, _key, _pods, _nodes, _noStream, _seconds, _fillOnly,
            _processes, _disk, _age, _device,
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
        var plane = new ControlPlane(new Profile(parsed.GetValue(_pods)), parsed.GetValue(_nodes), store);
        var options = new TrialOptions(
            TimeSpan.FromSeconds(parsed.GetValue(_seconds)),
            TriesStream: !parsed.GetValue(_noStream),
            parsed.GetValue(_processes) ?? [],
            parsed.GetValue(_disk)?.FullName,
            parsed.GetValue(_device)?.FullName);
        try
        {
            if (!await plane.IsOneClusterAsync().WaitAsync(cancellationToken))
            {
                await error.WriteLineAsync("The endpoints belong to different clusters.", CancellationToken.None);
                return 1;
            }

            if (await plane.IsStoreEmptyAsync(cancellationToken))
            {
                await plane.FillAsync(parsed.GetValue(_age), cancellationToken);
                if (parsed.GetValue(_fillOnly))
                    return 0;
            }

            if (parsed.GetValue(_fillOnly) || await plane.OpenAsync(cancellationToken) is not { } revision)
            {
                await error.WriteLineAsync(
                    "The store has been used. Use a new one, because it will be compacted.", CancellationToken.None);
                return 1;
            }

            TrialResult result = await new Trial(plane, options).RunAsync(revision, cancellationToken);
            cancellationToken.ThrowIfCancellationRequested();
            await output.WriteAsync(result.ToString(), CancellationToken.None);
            return 0;
        }
        catch (Exception fault) when (
            fault is RpcException or OperationCanceledException && cancellationToken.IsCancellationRequested)
        {
            await error.WriteLineAsync("The trial was interrupted.", CancellationToken.None);
            return 1;
        }
        catch (RpcException fault)
        {
            await error.WriteLineAsync(
                $"The store failed while a trial was prepared: {fault.Status.Detail}", CancellationToken.None);
            return 1;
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
