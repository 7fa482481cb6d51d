using Kv.Kubernetes.Metrics;

namespace Kv.Kubernetes.Queues;

/// <summary>A queue of keys to reconcile. Adding a key that is already queued has no effect. A key added while it is
/// being processed is queued again afterwards. So two workers never hold the same key, and no change is missed.
///
/// A key can also be added with a delay: the earliest time wins, and processing the key in between does not cancel it.
/// The queue's size is bounded by the number of objects.</summary>
public sealed class WorkQueue<TKey> : IDisposable, IQueueGauges
    where TKey : notnull
{
    private readonly Lock _lock = new();
    private readonly Queue<TKey> _ready = new();
    private readonly Dictionary<TKey, long> _dirty = []; // value: when it was added
    private readonly Dictionary<TKey, long> _working = []; // value: when work started
    private readonly Dictionary<TKey, int> _failures = [];
    private readonly DelayedKeys<TKey> _delayed;
    private readonly SemaphoreSlim _available = new(0);
    private readonly WorkQueueOptions _options;
    private readonly WorkQueueMetrics _metrics;
    private readonly TimeProvider _time;

    public WorkQueue(string name, WorkQueueOptions options, RuntimeMetrics metrics, TimeProvider? time = null)
    {
        Name = name;
        _options = options;
        _metrics = metrics.Queues;
        _time = time ?? TimeProvider.System;
        _delayed = new DelayedKeys<TKey>(Add, _time);
        _metrics.Track(name, this);
    }

    public string Name { get; }

    public int Depth
    {
        get
        {
            lock (_lock)
                return _ready.Count;
        }
    }

    TimeSpan IQueueGauges.UnfinishedWork
    {
        get
        {
            lock (_lock)
                return _working.Values.Aggregate(TimeSpan.Zero, (sum, start) => sum + _time.GetElapsedTime(start));
        }
    }

    TimeSpan IQueueGauges.LongestRunning
    {
        get
        {
            lock (_lock)
                return _working.Count == 0 ? TimeSpan.Zero : _time.GetElapsedTime(_working.Values.Min());
        }
    }

    public void Add(TKey key)
    {
        lock (_lock)
        {
            if (!_dirty.TryAdd(key, _time.GetTimestamp()))
                return;
            _metrics.CountAdd(Name);
            if (!_working.ContainsKey(key))
                Enqueue(key);
        }
    }

    /// <summary>Adds the key after a delay. If it is already scheduled, the earlier time wins.</summary>
    public void AddAfter(TKey key, TimeSpan delay)
    {
        if (delay <= TimeSpan.Zero)
            Add(key);
        else
            _delayed.Add(key, delay);
    }

    /// <summary>Requeues a failed key with exponential backoff.</summary>
    /// <returns>The delay.</returns>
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
        AddAfter(key, delay);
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
        await _available.WaitAsync(cancellationToken);
        lock (_lock)
        {
            var key = _ready.Dequeue();
            _dirty.Remove(key, out long since);
            _working[key] = _time.GetTimestamp();
            _metrics.CountWait(Name, _time.GetElapsedTime(since));
            return key;
        }
    }

    /// <exception cref="InvalidOperationException">The key is not being processed.</exception>
    public void Done(TKey key)
    {
        lock (_lock)
        {
            if (!_working.Remove(key, out long since))
                throw new InvalidOperationException($"{key} is not being processed.");
            _metrics.CountWork(Name, _time.GetElapsedTime(since));
            if (_dirty.ContainsKey(key))
                Enqueue(key);
        }
    }

    public void Dispose()
    {
        _delayed.Dispose();
        _available.Dispose();
    }

    private void Enqueue(TKey key)
    {
        _ready.Enqueue(key);
        _available.Release();
    }
}
