namespace Kv.Server.Maintenance;

/// <summary>The schedule of periodic compaction. It samples the store's revision ten times a period, and the sample
/// from one retention ago is the revision to compact to. As in etcd, a compaction is due once a period, which is the
/// retention or an hour, whichever is shorter.</summary>
public sealed class RevisionHistory
{
    private const int SamplesPerPeriod = 10;

    private static readonly TimeSpan LongestPeriod = TimeSpan.FromHours(1);

    // A burst of writes could fill the store between two samples, so the room is checked more often.
    private static readonly TimeSpan LongestTick = TimeSpan.FromSeconds(5);

    private readonly Queue<long> _samples = new();
    private readonly int _samplesMax;
    private readonly int _ticksPerSample;
    private long _ticks;
    private long _dueTick;
    private long _expired;

    /// <param name="revision">The store's current revision.</param>
    public RevisionHistory(TimeSpan retention, long revision)
    {
        TimeSpan interval = (retention < LongestPeriod ? retention : LongestPeriod) / SamplesPerPeriod;
        _samplesMax = (int)Math.Ceiling(retention / interval);
        _ticksPerSample = (int)Math.Ceiling(interval / LongestTick);
        TickInterval = interval / _ticksPerSample;
        _samples.Enqueue(revision);
    }

    public TimeSpan TickInterval { get; }

    /// <summary>Returns the revision to compact to, or 0 if no compaction is due.</summary>
    /// <param name="isRoomShort">If true, history that is older than the retention does not wait for the period's end.
    /// </param>
    public long Tick(long revision, bool isRoomShort)
    {
        if (++_ticks % _ticksPerSample == 0)
            _samples.Enqueue(revision);
        if (_samples.Count > _samplesMax)
            _expired = _samples.Dequeue();
        return isRoomShort || _ticks >= _dueTick ? _expired : 0;
    }

    /// <summary>Begins the next period.</summary>
    public void OnCompacted() => _dueTick = _ticks + (SamplesPerPeriod * _ticksPerSample);
}
