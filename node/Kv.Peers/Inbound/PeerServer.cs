using System.Net;
using Kv.Files;
using Kv.Grpc;
using Kv.Peers.Outbound;
using Microsoft.Extensions.Logging;

namespace Kv.Peers.Inbound;

/// <summary>Serves <see cref="PeerHttpHandler"/> on the peer URLs, over HTTP/1.1 or, if the client starts with it,
/// HTTP/2. Dispose the transport before this server, because only that ends the streams.</summary>
public sealed class PeerServer : IAsyncDisposable
{
    private readonly GrpcServer _server;

    /// <param name="member">The local member.</param>
    /// <param name="transport">The transport to the peers.</param>
    /// <param name="snapshots">Stores snapshots received from the leader.</param>
    /// <param name="log">Receives errors.</param>
    /// <param name="repairs">Null to answer as etcd does.</param>
    public PeerServer(
        IPeerMember member,
        PeerTransport transport,
        ISnapshotSink snapshots,
        ILogger log,
        IPeerRepairs? repairs = null)
    {
        var site = new PeerHttpHandler(member, transport, snapshots, repairs, log);
        _server = new GrpcServer(new GrpcServerOptions
        {
            PlainHttp = site.AnswerAsync,
            Time = transport.Options.Time,
            Timers = transport.Options.Timers,
            Faulted = (place, fault) =>
            {
                PeerLog.Faulted(log, place, fault);
                if (fault is CorruptDataException damage)
                    transport.Options.OnDamage?.Invoke(place, damage);
            },
        });
    }

    /// <summary>The bound endpoints, in the order passed to StartAsync.</summary>
    public IReadOnlyList<EndPoint> EndPoints => _server.EndPoints;

    /// <exception cref="IOException">An address is already in use.</exception>
    public Task StartAsync(IEnumerable<GrpcEndPoint> endPoints, CancellationToken cancellationToken = default) =>
        _server.StartAsync(endPoints, cancellationToken);

    /// <summary>Listens without TLS.</summary>
    /// <exception cref="IOException">An address is already in use.</exception>
    public Task StartAsync(IEnumerable<EndPoint> endPoints, CancellationToken cancellationToken = default) =>
        _server.StartAsync(endPoints, cancellationToken);

    /// <summary>Stops accepting connections and gives in-flight requests the grace period to finish.</summary>
    public Task StopAsync(TimeSpan grace) => _server.StopAsync(grace);

    public ValueTask DisposeAsync() => _server.DisposeAsync();
}
