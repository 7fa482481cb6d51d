namespace Kv.Kubernetes.Queues;

/// <summary>Holds keys to be enqueued later. Each key is held once, with its earliest requested time. All keys share
/// one timer.</summary>
internal sealed class DelayedKeys<TKey> : IDisposable
    where TKey : notnull
{
    /// <summary>The longest single wait of the timer. A timer cannot wait longer than a few weeks, so a long delay is
    /// split into several waits.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromDays(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<TKey, DateTimeOffset> _due = [];

    // The keys in the order of their due times. An entry is obsolete if its key has since got an earlier time, so only
    // _due says when a key is really due.
    private readonly PriorityQueue<TKey, DateTimeOffset> _order = new();
    private readonly Action<TKey> _add;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private readonly DateTimeOffset _start = DateTimeOffset.UnixEpoch;
    private readonly long _startTimestamp;
    private bool _isDisposed;

    public DelayedKeys(Action<TKey> add, TimeProvider time)
    {
        _add = add;
        _time = time;
        _startTimestamp = time.GetTimestamp();
        _timer = time.CreateTimer(_ => Ring(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    // The current time, measured with the monotonic clock so that changes to the system time have no effect.
    private DateTimeOffset Now => _start + _time.GetElapsedTime(_startTimestamp);

    public void Add(TKey key, TimeSpan delay)
    {
        lock (_lock)
        {
            if (_isDisposed)
                return;
            var due = Now + delay;
            if (_due.TryGetValue(key, out var known) && known <= due)
                return;
            _due[key] = due;
            _order.Enqueue(key, due);
            Arm();
        }
    }

    public void Dispose()
    {
        lock (_lock)
            _isDisposed = true;
        _timer.Dispose();
    }

    private void Ring()
    {
        List<TKey> ripe = [];
        lock (_lock)
        {
            if (_isDisposed)
                return;
            var now = Now;
            while (_order.TryPeek(out var key, out var due) && due <= now)
            {
                _order.Dequeue();
                if (_due.TryGetValue(key, out var current) && current == due && _due.Remove(key))
                    ripe.Add(key);
            }

            Arm();
        }

        foreach (var key in ripe)
            _add(key);
    }

    private void Arm()
    {
        while (_order.TryPeek(out var key, out var due))
        {
            if (_due.TryGetValue(key, out var current) && current == due)
            {
                // Add 1 ms, because timers use a coarse clock and may fire slightly early.
                var wait = due - Now + TimeSpan.FromMilliseconds(1);
                _timer.Change(TimeSpan.FromTicks(Math.Clamp(wait.Ticks, 0, WaitMax.Ticks)), Timeout.InfiniteTimeSpan);
                return;
            }

            _order.Dequeue();
        }
    }
}
