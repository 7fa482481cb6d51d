using Kv.Kubernetes.Client;
using Kv.Kubernetes.Configuration;
using Kv.Kubernetes.Metrics;
using Kv.Testing;

namespace Kv.Operator.Tests.Kubernetes;

/// <summary>The fixture for watch, informer and controller tests: a scripted server, a client, a manual clock and a
/// background task.</summary>
internal sealed class ClientFixture : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();

    private ClientFixture(FakeApiServer server)
    {
        Server = server;
        Client = new KubernetesApiClient(new KubernetesClientConfiguration { Host = server.Url }, Metrics, Time);
    }

    public ManualTime Time { get; } = new();

    public RuntimeMetrics Metrics { get; } = new();

    public FakeApiServer Server { get; }

    public KubernetesApiClient Client { get; }

    public CancellationToken CancellationToken => _stop.Token;

    /// <summary>The background task. On disposal it is cancelled through <see cref="CancellationToken"/> and
    /// awaited.</summary>
    public Task Running { get; set; } = Task.CompletedTask;

    public static async Task<ClientFixture> StartAsync() => new(await FakeApiServer.StartAsync());

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Running;
        Client.Dispose();
        Metrics.Dispose();
        _stop.Dispose();
        await Server.DisposeAsync();
    }
}
