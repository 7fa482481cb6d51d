using Kv.Raft;

namespace Kv.Peers.Outbound;

/// <summary>A sender that is not in this member's member list. Usually this member has just joined and must reply to
/// the sender in order to receive the entry that adds it. Replies are sent by POST, because streams are only for known
/// members.</summary>
internal sealed class Remote : IAsyncDisposable
{
    private readonly PeerScope _scope;
    private readonly PipelineSender _posts;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;

    public Remote(PeerScope scope)
    {
        // A remote reports no status, because it would share one metric with the member that replaces it.
        scope.Status.Close();
        _scope = scope;
        _posts = new PipelineSender(scope);
        _running = Task.Run(() => _posts.RunAsync(_stop.Token));
    }

    public void Send(Message message)
    {
        if (!_posts.TrySend(message))
            _scope.OnLost();
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }
}
