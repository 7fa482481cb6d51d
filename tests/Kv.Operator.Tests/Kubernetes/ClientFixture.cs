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
    private readonly List<KubernetesApiClient> _clients = [];

    private ClientFixture(FakeApiServer server)
    {
        Server = server;
        Client = AddClient(RenewedCredential.Anonymous);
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

    /// <summary>Creates a client that lives until <see cref="Running"/> has ended.</summary>
    public KubernetesApiClient AddClient(RenewedCredential credential)
    {
        var configuration = new KubernetesClientConfiguration { Host = Server.Url, Credential = credential };
        _clients.Add(new KubernetesApiClient(configuration, Metrics, Time));
        return _clients[^1];
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Running;
        _clients.ForEach(client => client.Dispose());
        Metrics.Dispose();
        _stop.Dispose();
        await Server.DisposeAsync();
    }
}
