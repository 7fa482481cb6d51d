namespace Kv.Server.Leases;

/// <summary>The time by which leases expire. It runs slowly while the thread pool is far behind, because keep-alives
/// then wait in its queue although their clients sent them in time. A slow clock only makes leases last longer, and
/// they still expire. Thread-safe.</summary>
internal sealed class LeaseClock(TimeProvider time) : TimeProvider
{
    private const int SlowDown = 10;

    private static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan GapMax = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private readonly long _gapMax = (long)(GapMax.TotalSeconds * time.TimestampFrequency);
    private long _probedAt = time.GetTimestamp();
    private long _lost;

    public override long TimestampFrequency => time.TimestampFrequency;

    public override long GetTimestamp()
    {
        lock (_lock)
        {
            long now = time.GetTimestamp();
            return now - _lost - LostSinceProbe(now);
        }
    }

    /// <summary>Returns when the node stops.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(ProbeInterval, time);
        using CancellationTokenRegistration stopping = cancellationToken.Register(timer.Dispose);
        while (await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            if (ThreadPool.PendingWorkItemCount > 0)
                await Task.Yield(); // to the end of the pool's queue, which timers skip
            OnProbe();
        }
    }

    internal void OnProbe()
    {
        lock (_lock)
        {
            long now = time.GetTimestamp();
            _lost += LostSinceProbe(now);
            _probedAt = now;
        }
    }

    private long LostSinceProbe(long now)
    {
        long late = Math.Max(0, now - _probedAt - _gapMax);
        return late - (late / SlowDown);
    }
}
