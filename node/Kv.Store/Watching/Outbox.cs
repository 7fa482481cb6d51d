namespace Kv.Store.Watching;

/// <summary>A watch stream's queue from the hub's thread to the consumer that writes to the client. It holds notices
/// (responses without events) and per-watcher event batches. New events join the watcher's last batch, so a slow
/// consumer gets larger responses. They never join a batch before a notice, because a notice reports progress and must
/// stay in order with events. Header revisions never decrease.
/// <para>At <see cref="WatchLimits.StreamPendingBytesMax"/> the queue rejects events, which are later read from
/// history. Each addition is accepted or rejected as a whole.</para></summary>
internal sealed class Outbox(WatchLimits limits, PendingTotal total)
{
    // A stream with more watchers leaves each only room for a few events, or their arrays would add up.
    private const int FewWatchers = 8;
    private const int FewEvents = 4;

    private readonly Lock _lock = new();
    private readonly Queue<Item> _queue = new();
    private long _cost;
    private long _share;
    private int _events;
    private int _notices;
    private long _noticesEver;
    private long _toldRevision;
    private bool _consumerWaits = true;
    private bool _roomIsAwaited;
    private bool _isClosed;

    /// <summary>The number of queued notices.</summary>
    public int Notices => Volatile.Read(ref _notices);

    /// <summary>This stream's part of the memory of its events, which other streams may share.</summary>
    public long Share => Volatile.Read(ref _share);

    public void AddShare(long bytes)
    {
        lock (_lock)
            _share = Math.Min(_share + bytes, _cost); // the consumer may have sent them already
    }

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
    /// consumer. Returns false if the queue is full; the consumer then reports when it has room.</summary>
    public bool TryAdd(
        Watcher watcher, ReadOnlySpan<PendingEvent> events, long cost, long headerRevision, out bool mustWake)
    {
        lock (_lock)
        {
            mustWake = false;
            if (_isClosed)
                return true; // the stream is closing, so drop the events
            if (_cost >= limits.StreamPendingBytesMax
                || (_cost >= limits.StreamPendingBytesMin && total.Cost >= limits.TotalPendingBytesMax))
            {
                _roomIsAwaited = true;
                return false;
            }

            WatcherBatch batch = OpenBatch(watcher);
            batch.Events.Add(events, cost);
            batch.HeaderRevision = headerRevision;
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
    public bool TryTake(EventList events, out WatchNotice? notice, out Watcher? watcher, out long headerRevision)
    {
        lock (_lock)
        {
            headerRevision = 0;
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
                _toldRevision = Math.Max(_toldRevision, notice.Revision);
            }
            else
            {
                WatcherBatch batch = item.Mail!;
                batch.IsQueued = false;
                _toldRevision = Math.Max(_toldRevision, batch.HeaderRevision);
                headerRevision = _toldRevision;
                bool hasFew = watcher!.Stream.State.Watchers.Count <= FewWatchers;
                batch.Events.MoveTo(events, hasFew ? int.MaxValue : FewEvents);
            }

            return true;
        }
    }

    /// <summary>Releases the memory charged for events that have been written. Returns true if a full queue now has
    /// room again.</summary>
    public bool Release(long cost, int events)
    {
        lock (_lock)
        {
            if (_isClosed)
                return false;
            if (_share != 0)
                _share -= (long)Math.Ceiling((double)_share * cost / _cost);
            _cost -= cost;
            _events -= events;
            total.Add(-cost, -events);
            if (!_roomIsAwaited || _cost > limits.StreamPendingBytesMax / 2)
                return false;
            _roomIsAwaited = false;
            return true;
        }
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
            total.Add(-_cost, -_events);
        }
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
