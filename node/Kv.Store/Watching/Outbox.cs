using Kv.Memory;

namespace Kv.Store.Watching;

/// <summary>A watch stream's queue from the hub's thread to the consumer that writes to the client. It holds notices
/// (responses without events) and per-watcher event batches. New events join the watcher's last batch, so a slow
/// consumer gets larger responses. They never join a batch before a notice, because a notice reports progress and must
/// stay in order with events.
/// <para>At <see cref="WatchLimits.StreamPendingBytesMax"/>, or without room in the budget, the queue rejects events,
/// which are later read from history. Each addition is accepted or rejected as a whole.</para></summary>
/// <param name="onRoom">Called from any thread when a queue that has rejected events has room again.</param>
/// <param name="closed">Ends a wait for the budget.</param>
internal sealed class Outbox(
    WatchLimits limits, PendingTotal total, MemoryShare memory, Action onRoom, CancellationToken closed)
{
    // A stream with more watchers leaves each only room for a few events, or their arrays would add up.
    private const int FewWatchers = 8;
    private const int FewEvents = 4;

    private readonly Lock _lock = new();
    private readonly Queue<Item> _queue = new();
    private readonly EventReservation _reserved = new(memory, total);
    private long _cost;
    private int _events;
    private int _notices;
    private long _noticesEver;
    private bool _consumerWaits = true;
    private bool _roomIsAwaited;
    private volatile bool _waitsForBudget;
    private bool _isClosed;

    /// <summary>The number of queued notices.</summary>
    public int Notices => Volatile.Read(ref _notices);

    /// <summary>Adds a notice; true if the consumer must be woken.</summary>
    public bool Add(WatchNotice notice)
    {
        lock (_lock)
        {
            if (_isClosed)
                return false;
            _notices++;
            _noticesEver++;
            _queue.Enqueue(new Item(notice, Watcher: null, Mail: null));
            return StopsConsumerWaiting();
        }
    }

    /// <summary>Adds whole revisions of events for one watcher. <paramref name="mustWake"/> says whether to wake the
    /// consumer. Returns false if there is no room.</summary>
    public bool TryAdd(Watcher watcher, ReadOnlySpan<PendingEvent> events, long cost, long through, out bool mustWake)
    {
        lock (_lock)
        {
            mustWake = false;
            if (_isClosed)
                return true; // the stream is closing, so drop the events
            long needed = 0;
            if (_cost >= limits.StreamPendingBytesMax || !_reserved.TryAdd(events, cost, out needed))
            {
                AwaitRoom(needed);
                return false;
            }

            WatcherBatch batch = OpenBatch(watcher);
            batch.Events.Add(events, cost);
            batch.Through = through;
            _cost += cost;
            _events += events.Length;
            total.Add(cost, events.Length);
            mustWake = StopsConsumerWaiting();
            return true;
        }
    }

    /// <summary>Prepares to wake the consumer although there is nothing new to read. Returns true if it was waiting.
    /// </summary>
    public bool Nudge()
    {
        lock (_lock)
            return !_isClosed && StopsConsumerWaiting();
    }

    /// <summary>Dequeues a notice, or a watcher's batch into <paramref name="events"/>. If the queue is empty, marks
    /// the consumer as waiting so that it will be woken.</summary>
    public bool TryTake(EventList events, out WatchNotice? notice, out Watcher? watcher, out long through)
    {
        lock (_lock)
        {
            through = 0;
            if (_isClosed || !_queue.TryDequeue(out Item item))
            {
                _consumerWaits = true;
                (notice, watcher) = (null, null);
                return false;
            }

            (notice, watcher) = (item.Notice, item.Watcher);
            if (notice is not null)
            {
                _notices--;
            }
            else
            {
                WatcherBatch batch = item.Mail!;
                batch.IsQueued = false;
                through = batch.Through;
                bool hasFew = watcher!.Stream.State.Watchers.Count <= FewWatchers;
                batch.Events.MoveTo(events, hasFew ? int.MaxValue : FewEvents);
            }

            return true;
        }
    }

    /// <summary>Releases the memory of events that have been written.</summary>
    public void Release(ReadOnlySpan<PendingEvent> events)
    {
        long cost = 0;
        foreach (PendingEvent written in events)
            cost += written.Cost;
        lock (_lock)
        {
            if (_isClosed)
                return;
            _reserved.Release(events, cost);
            _cost -= cost;
            _events -= events.Length;
            total.Add(-cost, -events.Length);
            if (!_roomIsAwaited || _cost > limits.StreamPendingBytesMax / 2)
                return;
            _roomIsAwaited = false;
        }

        onRoom();
    }

    /// <summary>Discards all items and ignores later ones.</summary>
    public void Close()
    {
        lock (_lock)
        {
            if (_isClosed)
                return;
            _isClosed = true;
            _queue.Clear();
            _reserved.ReleaseAll();
            total.Add(-_cost, -_events);
        }
    }

    // A stream that has events of its own waits for its client first. Only an empty one waits for other clients.
    private void AwaitRoom(long needed)
    {
        _roomIsAwaited |= _cost > 0;
        if (_cost > 0 || _waitsForBudget)
            return;
        _waitsForBudget = true;
        memory.WhenRoom(needed, OnBudget, closed);
    }

    private void OnBudget()
    {
        _waitsForBudget = false;
        onRoom();
    }

    // Returns the batch for the watcher's next events.
    private WatcherBatch OpenBatch(Watcher watcher)
    {
        WatcherBatch batch = watcher.Mail;
        if (batch.IsQueued && batch.NoticesBefore == _noticesEver)
            return batch;
        if (batch.IsQueued)
            watcher.Mail = batch = new WatcherBatch();
        batch.IsQueued = true;
        batch.NoticesBefore = _noticesEver;
        _queue.Enqueue(new Item(Notice: null, watcher, batch));
        return batch;
    }

    private bool StopsConsumerWaiting()
    {
        bool waited = _consumerWaits;
        _consumerWaits = false;
        return waited;
    }

    private readonly record struct Item(WatchNotice? Notice, Watcher? Watcher, WatcherBatch? Mail);
}
