using Kv.Kubernetes.Metrics;

namespace Kv.Kubernetes.Queues;

/// <summary>A queue of keys to reconcile. Adding a key that is already queued has no effect. A key added while it is
/// being processed is queued again afterwards. So two workers never hold the same key, and no change is missed.
///
/// A key can also be added with a delay: the earliest time wins, and processing the key in between does not cancel it.
/// The queue's size is bounded by the number of objects.
///
/// Urgent keys go before routine ones; see <see cref="RoutineWork"/>. A routine key that is added as urgent moves up.
/// </summary>
public sealed class WorkQueue<TKey> : IDisposable, IQueueGauges
    where TKey : notnull
{
    private readonly Lock _lock = new();
    private readonly LinkedList<Entry> _urgent = [];
    private readonly LinkedList<Entry> _routine = [];

    // The keys that wait to be processed. A key that is added while a worker has it is kept here, but joins the urgent
    // or the routine list only when that worker is done.
    private readonly Dictionary<TKey, LinkedListNode<Entry>> _dirty = [];
    private readonly Dictionary<TKey, Entry> _working = [];
    private readonly HashSet<TKey> _urgentWhenDue = [];
    private readonly Dictionary<TKey, int> _failures = [];
    private readonly DelayedKeys<TKey> _delayed;
    private readonly SemaphoreSlim _available = new(0);
    private readonly ITimer _busyEnd;
    private readonly WorkQueueOptions _options;
    private readonly WorkQueueMetrics _metrics;
    private readonly TimeProvider _time;
    private int _routineWorking;
    private bool _isDisposed;

    public WorkQueue(string name, WorkQueueOptions options, RuntimeMetrics metrics, TimeProvider? time = null)
    {
        Name = name;
        _options = options;
        _metrics = metrics.Queues;
        _time = time ?? TimeProvider.System;
        _delayed = new DelayedKeys<TKey>(OnDue, _time);
        _busyEnd = _time.CreateTimer(_ => Wake(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _metrics.Track(name, this);
    }

    public string Name { get; }

    public int Depth
    {
        get
        {
            lock (_lock)
                return _urgent.Count + _routine.Count;
        }
    }

    TimeSpan IQueueGauges.UnfinishedWork
    {
        get
        {
            lock (_lock)
                return _working.Values.Aggregate(TimeSpan.Zero, (sum, each) => sum + AgeOf(each));
        }
    }

    TimeSpan IQueueGauges.LongestRunning
    {
        get
        {
            lock (_lock)
                return _working.Count == 0 ? TimeSpan.Zero : _working.Values.Max(AgeOf);
        }
    }

    public void Add(TKey key) => Add(key, isRoutine: false);

    /// <summary>Adds a key as urgent, and puts it before all other keys. If a worker is processing the key now, the key
    /// gets that place when the worker is done.</summary>
    public void AddFirst(TKey key)
    {
        lock (_lock)
        {
            Add(key);
            LinkedListNode<Entry> waiting = _dirty[key];
            waiting.Value = waiting.Value with { IsFirst = true };
            if (waiting.List is not null)
            {
                _urgent.Remove(waiting);
                _urgent.AddFirst(waiting);
            }
        }
    }

    public void AddRoutine(TKey key) => Add(key, isRoutine: true);

    /// <summary>Adds the key after a delay. If it is already scheduled, the earlier time wins.</summary>
    /// <param name="isUrgent">If false, a long delay makes the key routine.</param>
    public void AddAfter(TKey key, TimeSpan delay, bool isUrgent = false)
    {
        if (delay <= TimeSpan.Zero)
        {
            Add(key);
            return;
        }

        if (isUrgent || delay < _options.RoutineDelay)
        {
            lock (_lock)
                _urgentWhenDue.Add(key);
        }

        _delayed.Add(key, delay);
    }

    /// <summary>Requeues a failed key with exponential backoff.</summary>
    /// <returns>The delay after which the key will be queued.</returns>
    public TimeSpan AddRateLimited(TKey key)
    {
        TimeSpan delay;
        lock (_lock)
        {
            int failures = _failures.GetValueOrDefault(key);
            _failures[key] = failures + 1;
            double factor = Math.Pow(2, Math.Min(failures, 40));
            delay = _options.BackoffMax / factor < _options.BackoffFirst
                ? _options.BackoffMax
                : _options.BackoffFirst * factor;
        }

        _metrics.CountRetry(Name);
        AddAfter(key, delay, isUrgent: true);
        return delay;
    }

    /// <summary>Resets the key's backoff.</summary>
    public void Forget(TKey key)
    {
        lock (_lock)
            _failures.Remove(key);
    }

    /// <summary>Waits for a key. The caller must call <see cref="Done"/> afterwards, even on failure.</summary>
    public async Task<TKey> TakeAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await _available.WaitAsync(cancellationToken);
            lock (_lock)
            {
                if (ChooseNext() is { } next)
                    return Begin(next);
            }
        }
    }

    /// <summary>Whether a key that is being processed was taken as routine.</summary>
    public bool IsRoutine(TKey key)
    {
        lock (_lock)
            return _working[key].IsRoutine;
    }

    /// <exception cref="InvalidOperationException">The key is not being processed.</exception>
    public void Done(TKey key)
    {
        lock (_lock)
        {
            if (!_working.Remove(key, out Entry done))
                throw new InvalidOperationException($"{key} is not being processed.");
            _metrics.CountWork(Name, AgeOf(done));
            if (_dirty.TryGetValue(key, out LinkedListNode<Entry>? again))
                Enqueue(again);
            if (!done.IsRoutine)
                return;
            _routineWorking--;
            Wake();
        }
    }

    public void Dispose()
    {
        lock (_lock)
            _isDisposed = true;
        _busyEnd.Dispose();
        _delayed.Dispose();
        _available.Dispose();
    }

    /// <summary>Wakes a waiting worker, because a routine key that had to be skipped earlier may be allowed to start
    /// now.</summary>
    private void Wake()
    {
        lock (_lock)
        {
            if (_routine.Count > 0 && !_isDisposed)
                _available.Release();
        }
    }

    private void OnDue(TKey key)
    {
        lock (_lock)
            Add(key, isRoutine: !_urgentWhenDue.Remove(key));
    }

    private void Add(TKey key, bool isRoutine)
    {
        lock (_lock)
        {
            if (!_dirty.TryGetValue(key, out LinkedListNode<Entry>? node))
            {
                _dirty[key] = node = new(new Entry(key, _time.GetTimestamp(), isRoutine));
                _metrics.CountAdd(Name);
            }
            else if (node.Value.IsRoutine && !isRoutine)
            {
                node.List?.Remove(node);
                node.Value = node.Value with { IsRoutine = false };
            }
            else
            {
                return;
            }

            if (!_working.ContainsKey(key))
                Enqueue(node);
        }
    }

    private void Enqueue(LinkedListNode<Entry> node)
    {
        if (node.Value.IsFirst)
            _urgent.AddFirst(node);
        else
            (node.Value.IsRoutine ? _routine : _urgent).AddLast(node);
        _available.Release();
    }

    private LinkedListNode<Entry>? ChooseNext()
    {
        LinkedListNode<Entry>? routine = _routine.Count > 0 && HasRoomForRoutine() ? _routine.First : null;
        if (routine is not null && _routineWorking == 0 && AgeOf(routine.Value) > _options.RoutinePatience)
            return routine;
        return _urgent.First ?? routine;
    }

    private bool HasRoomForRoutine()
    {
        if (_routineWorking >= _options.RoutineMax)
            return false;
        TimeSpan[] busy =
            [.. _working.Values.Where(each => each.IsRoutine).Select(AgeOf).Where(age => age < _options.BusyFor)];
        if (busy.Length < _options.BusyRoutineMax)
            return true;
        _busyEnd.Change(_options.BusyFor - busy.Max(), Timeout.InfiniteTimeSpan);
        return false;
    }

    private TKey Begin(LinkedListNode<Entry> node)
    {
        Entry entry = node.Value;
        node.List?.Remove(node);
        _dirty.Remove(entry.Key);
        _working[entry.Key] = entry with { Since = _time.GetTimestamp() };
        _routineWorking += entry.IsRoutine ? 1 : 0;
        _metrics.CountWait(Name, AgeOf(entry));
        if (entry.IsRoutine)
            Wake();
        return entry.Key;
    }

    private TimeSpan AgeOf(Entry entry) => _time.GetElapsedTime(entry.Since);

    /// <summary>A key in the queue, or a key that a worker is processing.</summary>
    /// <param name="Since">The timestamp at which the key was added, or at which the work on the key began.</param>
    private readonly record struct Entry(TKey Key, long Since, bool IsRoutine, bool IsFirst = false);
}
