namespace Kv.Replication;

/// <summary>Schedules ticks at a fixed rate, so that a late tick does not delay later ones. Accumulated delays would
/// stretch an election timeout by half on a busy machine. Missed ticks collapse into one, so that a process that was
/// paused for a minute does not conclude that its peers were silent.</summary>
internal struct TickSchedule(long start, long interval)
{
    private long _last = start;

    /// <summary>The time until the next tick, in clock units. Zero or negative if a tick is due.</summary>
    public readonly long Left(long now) => _last + interval - now;

    /// <summary>Consumes a tick if one is due.</summary>
    public bool TryTake(long now)
    {
        long passed = (now - _last) / interval;
        if (passed <= 0)
            return false;
        _last += passed * interval;
        return true;
    }
}
