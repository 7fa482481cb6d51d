namespace Kv.Replication;

/// <summary>The replica's event queue. Any thread can post. The single consumer takes all events at once, so batches
/// grow with load.
///
/// Client requests are rejected when the queue is full. Peer messages have a separate limit, so that clients cannot
/// crowd them out; excess messages are dropped and Raft retries. Events from the WAL and apply threads are always
/// accepted, because the batches in flight bound their number.</summary>
public sealed class Inbox(int requestsMax) : IDisposable
{
    private const int Initial = 256;

    private readonly Lock _lock = new();
    private readonly AutoResetEvent _wake = new(false); // a semaphore would spin first
    private ReplicaEvent[] _filling = new ReplicaEvent[Initial];
    private int _count;
    private int _messages;
    private bool _isSleeping;

    /// <summary>Posts a client request. Returns false if the queue is full.</summary>
    public bool TryPost(in ReplicaEvent replicaEvent)
    {
        bool wake;
        lock (_lock)
        {
            if (_count - _messages >= requestsMax)
                return false;
            wake = Add(replicaEvent);
        }

        if (wake)
            _wake.Set();
        return true;
    }

    /// <summary>Posts a peer message. Returns false if too many peer messages are queued.</summary>
    public bool TryPostMessage(in ReplicaEvent replicaEvent)
    {
        bool wake;
        lock (_lock)
        {
            if (_messages >= requestsMax)
                return false;
            _messages++;
            wake = Add(replicaEvent);
        }

        if (wake)
            _wake.Set();
        return true;
    }

    /// <summary>Posts an event that must not be dropped, ignoring the limits.</summary>
    public void Post(in ReplicaEvent replicaEvent)
    {
        bool wake;
        lock (_lock)
            wake = Add(replicaEvent);
        if (wake)
            _wake.Set();
    }

    /// <summary>Takes all queued events, waiting up to the timeout if there are none. The result may be empty, and is
    /// valid until the next call.</summary>
    public ReadOnlySpan<ReplicaEvent> Take(ref ReplicaEvent[] buffer, TimeSpan timeout)
    {
        bool sleeps;
        lock (_lock)
            sleeps = _isSleeping = _count == 0;
        if (sleeps)
            _ = _wake.WaitOne((int)Math.Ceiling(timeout.TotalMilliseconds));

        lock (_lock)
        {
            _isSleeping = false;
            int taken = _count;
            (_filling, buffer) = (buffer, _filling);
            if (_filling.Length < buffer.Length)
                _filling = new ReplicaEvent[buffer.Length];
            _count = 0;
            _messages = 0;
            return buffer.AsSpan(0, taken);
        }
    }

    /// <summary>Must be called only after all producers and the consumer have stopped.</summary>
    public void Dispose() => _wake.Dispose();

    // Only the first producer that finds the consumer asleep needs to wake it.
    private bool Add(in ReplicaEvent replicaEvent)
    {
        if (_count == _filling.Length)
            Array.Resize(ref _filling, _filling.Length * 2);
        _filling[_count++] = replicaEvent;
        bool wake = _isSleeping;
        _isSleeping = false;
        return wake;
    }
}
