using Kv.Kubernetes.Client;
using Kv.Kubernetes.Configuration;
using Kv.Kubernetes.Metrics;
using Kv.Testing;

namespace Kv.Operator.Tests.Kubernetes;

/// <summary>The fixture for leader election, startup and shutdown tests: a server with one Lease, a client and a manual
/// clock.</summary>
internal sealed class ElectionFixture : IAsyncDisposable
{
    public static readonly TimeSpan Deadline = TimeSpan.FromMinutes(2);

    private readonly CancellationTokenSource _stop = new();

    private ElectionFixture(FakeApiServer server)
    {
        Server = server;
        Leases.Attach(server);
        var config = new KubernetesClientConfiguration { Host = server.Url };
        Client = new KubernetesApiClient(config, Metrics, Time);
    }

    public ManualTime Time { get; } = new();

    public RuntimeMetrics Metrics { get; } = new();

    public LeaseServer Leases { get; } = new();

    public FakeApiServer Server { get; }

    public KubernetesApiClient Client { get; }

    public CancellationToken CancellationToken => _stop.Token;

    public static async Task<ElectionFixture> StartAsync() => new(await FakeApiServer.StartAsync());

    public Task StopAsync() => _stop.CancelAsync();

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        Client.Dispose();
        Metrics.Dispose();
        _stop.Dispose();
        await Server.DisposeAsync();
    }
}
