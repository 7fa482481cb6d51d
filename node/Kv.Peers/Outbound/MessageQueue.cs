using Kv.Raft;

namespace Kv.Peers.Outbound;

/// <summary>The outgoing queue of one stream. Any thread can enqueue, and a single consumer takes all messages at once,
/// so batches grow with load.</summary>
internal sealed class MessageQueue(int messagesMax)
{
    private const int Initial = 16;

    private readonly Lock _lock = new();
    private readonly WakeSignal _signal = new();
    private Message[] _filling = new Message[Initial];
    private int _count;
    private bool _isHeartbeatDue;
    private bool _isClosed;

    public QueueOutcome TryAdd(Message message)
    {
        lock (_lock)
        {
            if (_isClosed)
                return QueueOutcome.Closed;
            if (_count == messagesMax)
                return QueueOutcome.Full;
            if (_count == _filling.Length)
                Array.Resize(ref _filling, Math.Min(_filling.Length * 2, messagesMax));
            _filling[_count++] = message;
        }

        _signal.Set();
        return QueueOutcome.Added;
    }

    /// <summary>Requests a link heartbeat, waking the consumer even if the queue is empty.</summary>
    public void AskHeartbeat()
    {
        lock (_lock)
            _isHeartbeatDue = true;
        _signal.Set();
    }

    /// <summary>Rejects further messages and wakes the consumer.</summary>
    public void Close()
    {
        lock (_lock)
            _isClosed = true;
        _signal.Set();
    }

    /// <summary>Waits until there may be work, or the queue is closed. Only one waiter is allowed.</summary>
    public ValueTask WaitAsync() => _signal.WaitAsync();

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
}

internal enum QueueOutcome
{
    Added,
    Full,
    Closed,
}
