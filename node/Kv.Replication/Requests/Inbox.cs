namespace Kv.Replication;

/// <summary>Handles the events that it has taken from an <see cref="Inbox"/>.</summary>
public delegate void EventsHandler(ReadOnlySpan<ReplicaEvent> events);

/// <summary>The replica's event queue. Any thread can post. The single consumer takes all events at once, so batches
/// grow with load. While the consumer sleeps, a thread that has posted may take one turn in its place, as a
/// <see cref="FollowUps">follow-up</see>.
///
/// Client requests are rejected when the queue is full. Peer messages have a separate limit, so that clients cannot
/// crowd them out; excess messages are dropped and Raft retries. Events from the WAL and apply threads are always
/// accepted, because the batches in flight bound their number.</summary>
public sealed class Inbox(int requestsMax) : IFollowUp, IDisposable
{
    private const int Initial = 256;

    private readonly Lock _lock = new();
    private readonly AutoResetEvent _wake = new(false); // a semaphore would spin first
    private ReplicaEvent[] _filling = new ReplicaEvent[Initial];
    private ReplicaEvent[] _taken = new ReplicaEvent[Initial];
    private int _count;
    private int _takenCount;
    private int _messages;
    private bool _isSleeping; // and no thread has woken the consumer, or taken its place
    private bool _isLent;
    private bool _isWantedBack;

    /// <summary>Runs the turns of other threads, and must not throw. If null, only the consumer takes events.</summary>
    public EventsHandler? StandIn { get; set; }

    /// <summary>Posts a client request. Returns false if the queue is full.</summary>
    public bool TryPost(in ReplicaEvent replicaEvent)
    {
        bool isAsleep;
        lock (_lock)
        {
            if (_count - _messages >= requestsMax)
                return false;
            isAsleep = Add(replicaEvent);
        }

        if (isAsleep)
            FollowUps.Add(this);
        return true;
    }

    /// <summary>Posts a peer message. Returns false if too many peer messages are queued.</summary>
    public bool TryPostMessage(in ReplicaEvent replicaEvent)
    {
        bool isAsleep;
        lock (_lock)
        {
            if (_messages >= requestsMax)
                return false;
            _messages++;
            isAsleep = Add(replicaEvent);
        }

        if (isAsleep)
            FollowUps.Add(this);
        return true;
    }

    /// <summary>Posts an event that must not be dropped, ignoring the limits.</summary>
    public void Post(in ReplicaEvent replicaEvent)
    {
        bool isAsleep;
        lock (_lock)
            isAsleep = Add(replicaEvent);
        if (isAsleep)
            FollowUps.Add(this);
    }

    /// <summary>Takes all queued events, waiting up to the timeout if there are none. The result may be empty. Until
    /// the next call, it stays valid and no other thread takes a turn.</summary>
    public ReadOnlySpan<ReplicaEvent> Take(TimeSpan timeout)
    {
        FollowUps.RequireMayBlock();
        ForgetTaken();
        bool sleeps;
        lock (_lock)
            sleeps = _isSleeping = _count == 0;
        if (sleeps)
            _ = _wake.WaitOne((int)Math.Ceiling(timeout.TotalMilliseconds));

        // A woken thread often takes the core of the thread that has woken it. If that one has more calls to post,
        // it should go on first, or each few of them would get a round and an fsync of their own.
        if (sleeps && FollowUps.IsPoolBusy)
            Thread.Yield();

        while (true)
        {
            lock (_lock)
            {
                _isSleeping = false;
                _isWantedBack = _isLent;
                if (!_isLent)
                    return TakeAll();
            }

            _ = _wake.WaitOne();
        }
    }

    /// <summary>Must be called only after all producers and the consumer have stopped.</summary>
    public void Dispose() => _wake.Dispose();

    void IFollowUp.HandOver() => Wake();

    void IFollowUp.RunHere()
    {
        if (StandIn is not { } handle)
        {
            Wake();
            return;
        }

        ReadOnlySpan<ReplicaEvent> events;
        lock (_lock)
        {
            if (!_isSleeping || _count == 0)
                return;
            (_isSleeping, _isLent) = (false, true);
            events = TakeAll();
        }

        handle(events);
        ForgetTaken();
        lock (_lock)
        {
            _isLent = false;
            _isSleeping = _count == 0 && !_isWantedBack;
            if (_isSleeping)
                return;
        }

        _wake.Set();
    }

    private void Wake()
    {
        lock (_lock)
        {
            if (!_isSleeping || _count == 0)
                return;
            _isSleeping = false;
        }

        _wake.Set();
    }

    private ReadOnlySpan<ReplicaEvent> TakeAll()
    {
        (_filling, _taken) = (_taken, _filling);
        (_takenCount, _count, _messages) = (_count, 0, 0);
        return _taken.AsSpan(0, _takenCount);
    }

    // The events of a burst would otherwise keep their entries in memory.
    private void ForgetTaken()
    {
        _taken.AsSpan(0, _takenCount).Clear();
        _takenCount = 0;
    }

    // Returns whether the consumer sleeps.
    private bool Add(in ReplicaEvent replicaEvent)
    {
        if (_count == _filling.Length)
            Array.Resize(ref _filling, _filling.Length * 2);
        _filling[_count++] = replicaEvent;
        return _isSleeping;
    }
}
