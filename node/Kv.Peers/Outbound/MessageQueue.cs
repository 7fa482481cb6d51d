using System.Threading.Tasks.Sources;
using Kv.Raft;

namespace Kv.Peers.Outbound;

/// <summary>The outgoing queue of one stream. Any thread can enqueue, and a single consumer takes all messages at once,
/// so batches grow with load. Waiting does not allocate, and the consumer never runs inline on a producer's thread.
/// </summary>
internal sealed class MessageQueue(int messagesMax) : IValueTaskSource, IThreadPoolWorkItem
{
    private const int Initial = 16;

    private readonly Lock _lock = new();
    private Message[] _filling = new Message[Initial];
    private ManualResetValueTaskSourceCore<bool> _wake;
    private int _count;
    private bool _isWaiting;
    private bool _isHeartbeatDue;
    private bool _isClosed;

    public QueueOutcome TryAdd(Message message)
    {
        bool wakes;
        lock (_lock)
        {
            if (_isClosed)
                return QueueOutcome.Closed;
            if (_count == messagesMax)
                return QueueOutcome.Full;
            if (_count == _filling.Length)
                Array.Resize(ref _filling, Math.Min(_filling.Length * 2, messagesMax));
            _filling[_count++] = message;
            wakes = TakeWaiter();
        }

        Wake(wakes);
        return QueueOutcome.Added;
    }

    /// <summary>Requests a link heartbeat, waking the consumer even if the queue is empty.</summary>
    public void AskHeartbeat()
    {
        bool wakes;
        lock (_lock)
        {
            _isHeartbeatDue = true;
            wakes = TakeWaiter();
        }

        Wake(wakes);
    }

    /// <summary>Rejects further messages and wakes the consumer.</summary>
    public void Close()
    {
        bool wakes;
        lock (_lock)
        {
            _isClosed = true;
            wakes = TakeWaiter();
        }

        Wake(wakes);
    }

    /// <summary>Waits until there is work or the queue is closed. Only one waiter is allowed.</summary>
    public ValueTask WaitAsync()
    {
        lock (_lock)
        {
            if (_count > 0 || _isHeartbeatDue || _isClosed)
                return ValueTask.CompletedTask;
            _wake.Reset();
            _isWaiting = true;
            return new ValueTask(this, _wake.Version);
        }
    }

    /// <summary>Swaps the buffer for one that holds all <paramref name="count"/> queued messages. Returns false if the
    /// queue is closed and these are the last messages.</summary>
    public bool Take(ref Message[] buffer, out int count, out bool isHeartbeatDue)
    {
        lock (_lock)
        {
            (count, _count) = (_count, 0);
            (isHeartbeatDue, _isHeartbeatDue) = (_isHeartbeatDue, false);
            (_filling, buffer) = (buffer.Length < Initial ? new Message[Initial] : buffer, _filling);
            return !_isClosed;
        }
    }

    void IThreadPoolWorkItem.Execute() => _wake.SetResult(true);

    void IValueTaskSource.GetResult(short token) => _wake.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource.GetStatus(short token) => _wake.GetStatus(token);

    void IValueTaskSource.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _wake.OnCompleted(continuation, state, token, flags);

    private bool TakeWaiter()
    {
        bool wasWaiting = _isWaiting;
        _isWaiting = false;
        return wasWaiting;
    }

    private void Wake(bool wakes)
    {
        if (wakes)
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }
}

internal enum QueueOutcome
{
    Added,
    Full,
    Closed,
}
