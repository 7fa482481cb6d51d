using Kv.Raft;

namespace Kv.Peers.Outbound;

/// <summary>Another member and the connections to it. Each message takes the first available route:
/// <code>
///   append   ──► stream "msgapp" ──► stream "message" ──► POST
///   others   ──► stream "message" ──► POST
///   snapshot ──► a separate request
/// </code>
/// The peer dials both streams. If a queue is full, the message is dropped and reported to Raft, which
/// resends it if necessary.</summary>
internal sealed class Peer : IAsyncDisposable
{
    private readonly PeerScope _scope;
    private readonly StreamSender _appends;
    private readonly StreamSender _messages;
    private readonly PipelineSender _posts;
    private readonly PeerSnapshotSender _snapshots;
    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationToken _cancellationToken;
    private readonly Task _running;

    public Peer(PeerScope scope, ConcurrencyLimit snapshotSlots)
    {
        _scope = scope;
        _appends = new StreamSender(scope, StreamKind.Appends);
        _messages = new StreamSender(scope, StreamKind.Messages);
        _posts = new PipelineSender(scope);
        _snapshots = new PeerSnapshotSender(scope, snapshotSlots);
        _cancellationToken = _stop.Token;
        _running = Task.WhenAll(
            Task.Run(() => new StreamReceiver(scope, StreamKind.Appends).RunAsync(_cancellationToken)),
            Task.Run(() => new StreamReceiver(scope, StreamKind.Messages).RunAsync(_cancellationToken)),
            Task.Run(() => _posts.RunAsync(_cancellationToken)),
            Task.Run(() => new RoundTripProbe(scope).RunAsync(_cancellationToken)));
    }

    public PeerScope Scope => _scope;

    public DateTimeOffset? ActiveSince => _scope.Status.ActiveSince;

    public void Send(Message message)
    {
        Invariant.Require(message.Type != MessageType.Snapshot);
        QueueOutcome outcome = message.Type == MessageType.Append ? _appends.TrySend(message) : QueueOutcome.Closed;
        if (outcome == QueueOutcome.Closed)
            outcome = _messages.TrySend(message);
        if (outcome == QueueOutcome.Full || (outcome == QueueOutcome.Closed && !_posts.TrySend(message)))
            _scope.OnLost();
    }

    public void Send(IOutgoingSnapshot snapshot) => _snapshots.Send(snapshot, _cancellationToken);

    public StreamSender Sender(StreamKind kind) => kind == StreamKind.Appends ? _appends : _messages;

    public void Update(IEnumerable<string> urls) => _scope.Urls.Update(urls);

    public async ValueTask DisposeAsync()
    {
        _scope.Status.Close();
        await _stop.CancelAsync();
        _appends.Close("stopped");
        _messages.Close("stopped");
        await _running;
        await _snapshots.WhenAllAsync();
        _stop.Dispose();
    }
}
