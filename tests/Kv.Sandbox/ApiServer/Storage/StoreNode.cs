using System.Net;
using Kv.Sandbox.Processes;
using Kv.Testing;

namespace Kv.Sandbox.ApiServer.Storage;

/// <summary>The one-member kv-node process that stores the API objects. It listens only on a local address.</summary>
internal sealed class StoreNode : IAsyncDisposable
{
    private static readonly TimeSpan StartMax = TimeSpan.FromSeconds(30);

    private readonly ServerProcess _process;

    private StoreNode(ServerProcess process, Uri url)
    {
        _process = process;
        Url = url;
    }

    public Uri Url { get; }

    public int ProcessId => _process.Id;

    /// <summary>The kv-node next to this program, unless <c>KV_NODE</c> names another build, such as a precompiled one.
    /// </summary>
    public static string Program => Environment.GetEnvironmentVariable("KV_NODE") is { Length: > 0 } other
        ? Path.GetFullPath(other)
        : Path.Combine(AppContext.BaseDirectory, "kv-node");

    /// <summary>Starts the node on a data directory and waits until it serves.</summary>
    public static async Task<StoreNode> StartAsync(
        string directory, IPAddress address, CancellationToken cancellationToken)
    {
        string client = $"http://{address}:{TestPorts.Next(address)}";
        string peer = $"http://{address}:{TestPorts.Next(address)}";
        var process = ServerProcess.Start(
            Program,
            [
                "--name", "sandbox", "--data-dir", directory, "--log-level", "info",
                "--listen-client-urls", client, "--advertise-client-urls", client,
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                "--initial-cluster", $"sandbox={peer}",
                "--auto-compaction-mode", "periodic", "--auto-compaction-retention", "1h",
            ],
            readyLine: "ready to serve client requests");
        try
        {
            await process.Ready.WaitAsync(StartMax, cancellationToken);
            return new StoreNode(process, new Uri(client));
        }
        catch
        {
            await process.DisposeAsync();
            throw;
        }
    }

    public ValueTask DisposeAsync() => _process.DisposeAsync();
}
