using Kv.Peers.Inbound;
using Kv.Raft;
using Kv.Replication;
using Microsoft.Extensions.Logging;

namespace Kv.Peers.Outbound;

/// <summary>The Raft transport, compatible with etcd's rafthttp; see <see cref="Peer"/>. The receiver of a stream dials
/// it. So this member dials each peer for incoming messages, and sends on the streams that peers open through
/// <see cref="PeerServer"/>.
/// <code>
///   var transport = new PeerTransport(member, options, log);
///   transport.AddPeer(id, ["http://10.0.0.2:2380"]);
///   transport.Send(message);
/// </code></summary>
public sealed class PeerTransport : INetwork, IAsyncDisposable
{
    private readonly TransportScope _scope;
    private readonly ConcurrencyLimit _snapshotSlots;
    private readonly TaskSet _closing = new();
    private readonly Lock _lock = new();

    // Senders that are not in the member list, for their process guards.
    private readonly Dictionary<NodeId, PeerScope> _unlisted = [];

    // Copy-on-write, so that sending needs no lock.
    private volatile Dictionary<NodeId, Peer> _peers = [];
    private volatile Dictionary<NodeId, Remote> _remotes = [];
    private bool _isDisposed;

    public PeerTransport(IPeerMember member, PeerTransportOptions options, ILogger log)
    {
        _scope = new TransportScope(member, options, log);
        _snapshotSlots = new ConcurrencyLimit(options.SnapshotsMax);
    }

    internal InboundMessageFilter Intake => _scope.Intake;

    internal PeerTransportOptions Options => _scope.Options;

    internal PeerHttp Http => _scope.Http;

    internal string Process => _scope.Http.Process;

    internal IEnumerable<PeerScope> Peers => _peers.Values.Select(peer => peer.Scope);

    /// <summary>Never blocks or throws. A message that cannot be sent to a peer is dropped, counted and reported to
    /// Raft.</summary>
    public void Send(Message message)
    {
        if (_peers.TryGetValue(message.To, out Peer? peer))
            peer.Send(message);
        else if (_remotes.TryGetValue(message.To, out Remote? remote))
            remote.Send(message);
    }

    public void SendSnapshot(OutgoingSnapshot snapshot) => SendSnapshot(new OutgoingSnapshotAdapter(snapshot));

    /// <summary>Sends a snapshot from any source.</summary>
    internal void SendSnapshot(IOutgoingSnapshot snapshot)
    {
        NodeId to = snapshot.Message.To;
        if (_peers.TryGetValue(to, out Peer? peer))
        {
            peer.Send(snapshot);
            return;
        }

        snapshot.Dispose();
        _scope.Member.ReportSnapshot(to, isSuccess: false);
    }

    public bool IsConnected(NodeId member, TimeSpan since) =>
        ActiveSince(member) is { } start
        && (since == TimeSpan.Zero || _scope.Options.Time.GetUtcNow() - start >= since); // the clock may step back

    /// <summary>Adds a peer and starts connecting to it. Does nothing if the ID is already known.</summary>
    /// <param name="urls">The peer URLs. Schemes other than http and https are ignored.</param>
    public void AddPeer(NodeId id, IReadOnlyList<string> urls)
    {
        lock (_lock)
        {
            if (_isDisposed || id == _scope.Member.Id || _peers.ContainsKey(id))
                return;

            // The peer may connect at once, and the observer ignores the connections of an unknown one.
            _scope.Options.Observer.OnKnown(id, isKnown: true);
            var scope = new PeerScope(id, urls, _scope);
            _peers = new Dictionary<NodeId, Peer>(_peers) { [id] = new Peer(scope, _snapshotSlots) };
            RemoveRemote(id);
            _unlisted.Remove(id);
        }

        PeerLog.AddedPeer(_scope.Log, _scope.Member.Id, id, urls);
    }

    /// <summary>Changes a peer's URLs. Existing connections stay open.</summary>
    public void UpdatePeer(NodeId id, IReadOnlyList<string> urls)
    {
        if (!_peers.TryGetValue(id, out Peer? peer))
            return;
        peer.Update(urls);
        PeerLog.UpdatedPeer(_scope.Log, _scope.Member.Id, id, urls);
    }

    /// <summary>Removes a peer and closes its connections.</summary>
    public void RemovePeer(NodeId id)
    {
        lock (_lock)
        {
            var left = new Dictionary<NodeId, Peer>(_peers);
            if (!left.Remove(id, out Peer? peer))
                return;
            _peers = left;
            _closing.Add(peer.DisposeAsync().AsTask());
        }

        _scope.Options.Observer.OnKnown(id, isKnown: false);
        PeerLog.RemovedPeer(_scope.Log, _scope.Member.Id, id);
    }

    /// <summary>The number of connected peers.</summary>
    public int ActiveCount => _peers.Values.Count(peer => peer.ActiveSince is not null);

    /// <summary>The time since which the peer has been connected, or null if it is disconnected.</summary>
    public DateTimeOffset? ActiveSince(NodeId id) =>
        _peers.TryGetValue(id, out Peer? peer) ? peer.ActiveSince : null;

    public async ValueTask DisposeAsync()
    {
        Dictionary<NodeId, Peer> peers;
        Dictionary<NodeId, Remote> remotes;
        lock (_lock)
        {
            if (_isDisposed)
                return;
            _isDisposed = true;
            (peers, _peers) = (_peers, []);
            (remotes, _remotes) = (_remotes, []);
        }

        await Task.WhenAll(
        [
            .. peers.Values.Select(peer => peer.DisposeAsync().AsTask()),
            .. remotes.Values.Select(remote => remote.DisposeAsync().AsTask()),
            _closing.WhenAllAsync(),
        ]);
        _scope.Dispose();
    }

    /// <summary>Registers an unknown sender so that this member can reply to it; see <see cref="Remote"/>. Their number
    /// is limited, because any client that knows the cluster ID can claim to be a member.</summary>
    internal void AddRemote(NodeId id, IReadOnlyList<string> urls)
    {
        if (_peers.ContainsKey(id) || _remotes.ContainsKey(id) || id == _scope.Member.Id)
            return;
        lock (_lock)
        {
            if (_isDisposed || _peers.ContainsKey(id) || _remotes.ContainsKey(id)
                || _remotes.Count >= _scope.Options.RemotesMax || _scope.Member.IsRemoved(id))
            {
                return;
            }

            var scope = new PeerScope(id, urls, _scope);
            _remotes = new Dictionary<NodeId, Remote>(_remotes) { [id] = new Remote(scope) };
        }

        PeerLog.AddedRemote(_scope.Log, _scope.Member.Id, id, urls);
    }

    /// <summary>Returns the state of the member that a request names as its sender.</summary>
    internal PeerScope FindClaimed(NodeId id, out bool isListed)
    {
        lock (_lock)
        {
            isListed = _peers.TryGetValue(id, out Peer? peer);
            if (peer is not null)
                return peer.Scope;
            if (_unlisted.TryGetValue(id, out PeerScope? unlisted))
                return unlisted;
            if (_unlisted.Count >= _scope.Options.RemotesMax)
                _unlisted.Clear();
            return _unlisted[id] = new PeerScope(id, [], _scope);
        }
    }

    /// <summary>Returns the sender for a stream that a peer has dialled, or null if the peer is unknown.</summary>
    internal StreamSender? FindSender(NodeId id, StreamKind kind) =>
        _peers.TryGetValue(id, out Peer? peer) ? peer.Sender(kind) : null;

    private void RemoveRemote(NodeId id)
    {
        var left = new Dictionary<NodeId, Remote>(_remotes);
        if (!left.Remove(id, out Remote? remote))
            return;
        _remotes = left;
        _closing.Add(remote.DisposeAsync().AsTask());
    }
}
