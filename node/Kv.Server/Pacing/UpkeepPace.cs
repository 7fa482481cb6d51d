namespace Kv.Server.Pacing;

/// <summary>Decides how long one piece of background work rests between its steps. While clients write, the work takes
/// a tenth of the time, because all members compact at the same moment and their commits delay the syncs of the log.
/// The work does not rest if no client writes, if the quota is near, or if a waiting caller is short of time.
/// <para>One thread at a time may use an instance.</para></summary>
internal sealed class UpkeepPace
{
    private const int RestPerWork = 9;

    // The quota is near once this share of it is used.
    private const double NearQuotaShare = 0.75;

    // The quota is also near once the writes have taken this share of the room that was left when the work began,
    // because the store then fills faster than resting work can empty it.
    private const double LostRoomShare = 0.1;

    // Shorter steps are added up before a rest, because timers are too coarse for rests of a few milliseconds.
    private static readonly TimeSpan WorkMin = TimeSpan.FromMilliseconds(2);

    // This limits how late the work notices that it must hurry.
    private static readonly TimeSpan RestMax = TimeSpan.FromMilliseconds(500);

    // Clients count as writing for this long after the last write.
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(1);

    private readonly UpkeepPacer _pacer;
    private readonly Func<long> _readUsedBytes;
    private readonly long _usedBytesAtStart;
    private ulong _lastAppliedIndex;
    private long? _lastWriteSeenAt;
    private long _workingSince;

    public UpkeepPace(UpkeepPacer pacer, Func<long> readUsedBytes)
    {
        _pacer = pacer;
        _readUsedBytes = readUsedBytes;
        _usedBytesAtStart = readUsedBytes();
        _lastAppliedIndex = pacer.AppliedIndex;
        Resume();
    }

    /// <summary>Ends a step, and returns how long to rest before the next one. After a rest that is longer than zero,
    /// call <see cref="Resume"/>.</summary>
    /// <param name="isUrgent">Returns whether the work has a reason of its own to hurry.</param>
    public TimeSpan EndStep(Func<bool>? isUrgent = null)
    {
        TimeSpan worked = _pacer.Time.GetElapsedTime(_workingSince);
        if (worked < WorkMin)
            return TimeSpan.Zero;

        Resume();
        if (!AreClientsWriting() || MustHurry() || isUrgent?.Invoke() == true)
            return TimeSpan.Zero;
        TimeSpan rest = worked * RestPerWork;
        return rest < RestMax ? rest : RestMax;
    }

    /// <summary>Notes that the next step begins now, so that the time before it does not count as work.</summary>
    public void Resume() => _workingSince = _pacer.Time.GetTimestamp();

    private bool AreClientsWriting()
    {
        ulong appliedIndex = _pacer.AppliedIndex;
        if (appliedIndex != _lastAppliedIndex)
        {
            _lastAppliedIndex = appliedIndex;
            _lastWriteSeenAt = _pacer.Time.GetTimestamp();
        }

        return _lastWriteSeenAt is { } seenAt && _pacer.Time.GetElapsedTime(seenAt) < QuietTime;
    }

    private bool MustHurry() => IsQuotaNear() || _pacer.IsAnyCallerShortOfTime;

    private bool IsQuotaNear()
    {
        long quotaBytes = _pacer.QuotaBytes;
        if (quotaBytes <= 0)
            return false;

        long usedBytes = _readUsedBytes();
        long roomAtStart = quotaBytes - _usedBytesAtStart;
        return usedBytes > quotaBytes * NearQuotaShare || usedBytes - _usedBytesAtStart > roomAtStart * LostRoomShare;
    }
}
