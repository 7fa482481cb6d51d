using Kv.Grpc;
using Kv.Primitives;
using Kv.Server.Configuration;
using Kv.Server.Logging;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Http;

/// <summary>The node's HTTP-only servers, for the client HTTP URLs and for the metrics URLs.</summary>
internal sealed class PlainHttpServers(TimeProvider timers, ILogger log) : IAsyncDisposable
{
    private readonly List<GrpcServer> _servers = [];

    /// <param name="tls">Required if any URL uses TLS.</param>
    /// <param name="ready">Connections wait until this completes.</param>
    /// <param name="budget">The memory budget for requests, or null if their memory use is negligible.</param>
    public async Task ServeAsync(
        IReadOnlyList<NodeUrl> urls,
        IServerTls? tls,
        Task ready,
        PlainHttpMethod answer,
        CallBudget? budget,
        ConnectionQuota quota,
        CancellationToken cancellationToken)
    {
        if (urls.Count == 0)
            return;
        var server = new GrpcServer(new() { PlainHttp = answer, Budget = budget, Timers = timers });
        _servers.Add(server);
        await server.StartAsync(
            ListenEndPoints.Of(urls, tls).Select(port => port with { Ready = ready, Quota = quota }),
            cancellationToken);
        foreach (NodeUrl url in urls)
            Log.ServingMetrics(log, url.ToString());
    }

    /// <summary>Stops listening, and gives the open requests some time to finish.</summary>
    public Task StopAsync(TimeSpan grace) => Task.WhenAll(_servers.Select(server => server.StopAsync(grace)));

    /// <summary>Stops all servers. Safe to call more than once.</summary>
    public async ValueTask DisposeAsync()
    {
        foreach (GrpcServer server in _servers)
            await server.DisposeAsync();
        _servers.Clear();
    }
}
