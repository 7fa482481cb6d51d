namespace Kv.Interop.Tests.Chaos;

/// <summary>The traffic from one member to another, over all connections between them, regardless of which side opened
/// them.</summary>
public sealed class Flow
{
    private readonly Lock _lock = new();
    private TaskCompletionSource _changed = NewSource();
    private bool _isStalled;
    private bool _isBroken;
    private long _freeAt;

    /// <summary>The one-way latency.</summary>
    public TimeSpan Delay { get; private set; }

    /// <summary>Bytes per second; 0 for unlimited.</summary>
    public int Rate { get; private set; }

    /// <summary>Whether connections are half open, so that data is lost without the sender noticing.</summary>
    public bool IsBroken
    {
        get
        {
            lock (_lock)
                return _isBroken;
        }
    }

    /// <summary>Blocks all traffic until healed, as if every packet were dropped.</summary>
    public void Stall() => Change(() => _isStalled = true);

    /// <summary>Makes all connections half open: closes the receiver's end and keeps the sender's open.</summary>
    public void Break() => Change(() => _isBroken = true);

    public void Slow(TimeSpan delay, int rate) => Change(() => (Delay, Rate) = (delay, rate));

    public void Heal() => Change(() => (_isStalled, _isBroken, Delay, Rate) = (false, false, TimeSpan.Zero, 0));

    /// <summary>Waits until the flow is no longer stalled, or <see cref="IsBroken"/> is true.</summary>
    public async ValueTask UntilOpenAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            Task changed;
            lock (_lock)
            {
                if (!_isStalled || _isBroken)
                    return;
                changed = _changed.Task;
            }

            await changed.WaitAsync(cancellationToken);
        }
    }

    /// <summary>Waits until the rate limit allows this many bytes.</summary>
    public async ValueTask PassAsync(int bytes, CancellationToken cancellationToken)
    {
        TimeSpan wait;
        lock (_lock)
        {
            if (Rate == 0)
                return;
            long now = TimeProvider.System.GetTimestamp();
            _freeAt = Math.Max(now, _freeAt) + (bytes * TimeProvider.System.TimestampFrequency / Rate);
            wait = TimeProvider.System.GetElapsedTime(now, _freeAt);
        }

        await Task.Delay(wait, cancellationToken);
    }

    private void Change(Action change)
    {
        TaskCompletionSource before;
        lock (_lock)
        {
            change();
            (before, _changed) = (_changed, NewSource());
        }

        before.SetResult();
    }

    private static TaskCompletionSource NewSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
