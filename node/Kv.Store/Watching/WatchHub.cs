using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using Kv.Files;
using Kv.Memory;

namespace Kv.Store.Watching;

/// <summary>Delivers changes to watchers. Changes from the apply thread and requests from any thread go into one queue,
/// which one thread at a time processes. Publishing is thus cheap, and costs one comparison if there are no watchers.
/// The single order also ensures that a watch from the current revision never receives a change that was acknowledged
/// before it was requested.
/// <para>If the queue is full, changes are skipped and watchers read them from history. Each stream limits its own
/// requests (<see cref="WatchStream.IsSaturated"/>).</para></summary>
public sealed class WatchHub : IChangeSink
{
    private const int DeferredChangesMax = 16;
    private const int DeferredBytesMax = 64 * 1024;

    // A delivery is slow if it has many watchers, or reads previous values from the disk. That would delay writes, so
    // the hub's thread then gets this many batches, or more after a very slow one, before the next attempt.
    private const int BatchesAfterSlow = 16;
    private static readonly TimeSpan SlowDelivery = TimeSpan.FromMicroseconds(500);

    private readonly WatchLimits _limits;
    private readonly WatchIdentity _identity;
    private readonly ILane _lane;
    private readonly Action _work;
    private readonly PendingTotal _pending = new();
    private readonly WatchDispatcher _dispatcher;

    private readonly Lock _lock = new();
    private HubQueue _queue = new();
    private HubQueue _spare = new();
    private long _revision;
    private long _lastStream;
    private int _interest;
    private int _isCheckQueued;
    private bool _isScheduled; // the thread that sets it owns the dispatcher, or passes it to the lane

    // Only the apply thread uses these.
    private bool _isDeferring;
    private int _batchesForLane;

    /// <param name="lane">Runs the hub's work: either the apply thread or a dedicated one.</param>
    /// <param name="random">Adds jitter to progress notifications.</param>
    public WatchHub(IHistory history, ILane lane, WatchIdentity identity, WatchLimits limits, Random random)
    {
        _limits = limits;
        _identity = identity;
        _lane = lane;
        History = history;
        _work = Work;
        _revision = history.CurrentRevision;
        Counters = new WatchCounters(_pending);
        _dispatcher = new WatchDispatcher(history, limits, Counters, random, _revision);
    }

    public WatchCounters Counters { get; }

    public WatchLimits Limits => _limits;

    /// <summary>Times the deliveries on the apply thread.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    internal IHistory History { get; }

    /// <summary>Null unless debug logging is on.</summary>
    public IWatchTrace? Trace { get => _dispatcher.Trace; init => _dispatcher.Trace = value; }

    /// <summary>Opens a stream; see <see cref="WatchStream"/> for when <paramref name="onReady"/> is called.</summary>
    /// <param name="memory">The account of the client's connection.</param>
    /// <param name="closed">Fires when the stream is closed, at the latest.</param>
    public WatchStream OpenStream(Action onReady, MemoryAccount? memory = null, CancellationToken closed = default)
    {
        Counters.AddStreams(1);
        return new WatchStream(this, _pending, _identity, memory ?? new MemoryAccount(_limits.Memory), onReady, closed)
        {
            Number = Interlocked.Increment(ref _lastStream),
        };
    }

    public void Publish(long revision, ReadOnlySpan<Change> changes)
    {
        bool mustSchedule;
        lock (_lock)
        {
            Invariant.Require(revision > _revision);
            _revision = revision;
            if (_interest == 0)
                return;

            if (_queue.ChangeCount >= _limits.PublishedChangesMax || _queue.ChangeBytes >= _limits.PublishedBytesMax)
                _queue.AddSkip(revision);
            else
                _queue.Add(revision, changes);
            if (_isDeferring && _queue is { ChangeCount: <= DeferredChangesMax, ChangeBytes: <= DeferredBytesMax })
                return;
            mustSchedule = !_isScheduled;
            _isScheduled = true;
        }

        if (mustSchedule)
            _lane.Post(_work);
    }

    /// <summary>From now on, a few small changes do not wake the hub's thread. The apply thread calls this before a
    /// batch, and <see cref="DeliverDeferred"/> after it.</summary>
    public void Defer()
    {
        _isDeferring = _batchesForLane == 0;
        if (!_isDeferring)
            _batchesForLane--;
    }

    /// <summary>Delivers those changes on this thread, unless the hub's thread is at work. Reads of the history always
    /// run there.</summary>
    /// <param name="alongside">Runs before the events are sent, so that its follow-ups share their writes.</param>
    public void DeliverDeferred(Action alongside)
    {
        _isDeferring = false;
        bool isOwner;
        using (FollowUps.Collect())
        {
            isOwner = TryDeliverHere();
            alongside();
        }

        // Not before the follow-ups, or the hub's thread could give a consumer on this thread more and more to send.
        if (isOwner)
            EndTurn();
    }

    public void Restore(long revision)
    {
        bool mustSchedule;
        lock (_lock)
        {
            // Do both under one lock. Otherwise a request could carry the new revision into the queue ahead of the
            // skip.
            _revision = revision;
            mustSchedule = Enqueue(new HubRequest.Skip(revision));
        }

        if (mustSchedule)
            _lane.Post(_work);
    }

    /// <summary>Drives periodic progress notifications. Call several times per
    /// <see cref="WatchLimits.ProgressInterval"/>. <paramref name="now"/> is measured from an arbitrary origin.
    /// </summary>
    public void Tick(TimeSpan now) => Ask(new HubRequest.Tick(now));

    /// <summary>Stops the watchers that have lost their <see cref="WatchStream.Rights"/>, before any later change is
    /// delivered. A check that is still queued will see this change too.</summary>
    public void CheckRights()
    {
        if (Interlocked.Exchange(ref _isCheckQueued, 1) == 0)
            Ask(new HubRequest.CheckRights(() => Interlocked.Exchange(ref _isCheckQueued, 0)));
    }

    /// <param name="mayRunHere">Lets this thread handle the request if the hub has nothing else to do.</param>
    internal void Ask(HubRequest request, bool mayRunHere = false)
    {
        bool mustSchedule;
        bool runsHere;
        lock (_lock)
        {
            runsHere = mayRunHere && !_isScheduled && _queue.IsEmpty;

            // Start queueing changes now, even though the watcher has not been created yet.
            if (request is HubRequest.Create)
                _interest++;
            mustSchedule = Enqueue(request);
            if (runsHere)
                (_queue, _spare) = (_spare, _queue);
        }

        if (runsHere)
            AnswerHere();
        else if (mustSchedule)
            _lane.Post(_work);
    }

    [SuppressMessage("Design", "CA1031:Do not catch general exception types",
        Justification = "A failure leaves the hub in an unknown state, so it must end the hub's thread, not a call.")]
    private void AnswerHere()
    {
        try
        {
            using (FollowUps.Collect())
            {
                _spare.MoveTo(_dispatcher);
                _dispatcher.WakeConsumers();
            }

            EndTurn();
        }
        catch (Exception fault)
        {
            _lane.Post(ExceptionDispatchInfo.Capture(fault).Throw);
        }
    }

    // Returns true if the caller must schedule the hub's work.
    private bool Enqueue(HubRequest request)
    {
        _queue.Add(_revision, request);
        bool mustSchedule = !_isScheduled;
        _isScheduled = true;
        return mustSchedule;
    }

    /// <summary>Processes everything in the queue, then runs one catch-up step.</summary>
    private void Work()
    {
        lock (_lock)
            (_queue, _spare) = (_spare, _queue);

        _spare.MoveTo(_dispatcher);
        _dispatcher.CatchUp();
        _dispatcher.WakeConsumers();
        EndTurn();
    }

    private bool TryDeliverHere()
    {
        lock (_lock)
        {
            if (_isScheduled || _queue.IsEmpty)
                return false;
            _isScheduled = true;
            (_queue, _spare) = (_spare, _queue);
        }

        long start = Time.GetTimestamp();
        _spare.MoveTo(_dispatcher);
        if (Time.GetElapsedTime(start) / SlowDelivery is > 1 and var times)
            _batchesForLane = Math.Max(BatchesAfterSlow, (int)times);
        _dispatcher.WakeConsumers();
        return true;
    }

    private void EndTurn()
    {
        bool isMore;
        lock (_lock)
        {
            _interest -= _dispatcher.TakeRemovedCount();
            Invariant.Require(_interest >= 0);
            isMore = !_queue.IsEmpty || _dispatcher.HasWatchersToCatchUp;
            _isScheduled = isMore;
        }

        if (isMore)
            _lane.Post(_work);
    }
}
