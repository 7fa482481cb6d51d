namespace Kv.Server.Pacing;

/// <summary>Holds what all background work of a member must know to yield to clients: whether clients write, how large
/// the quota is, and whether a caller is running out of time. Each compaction, defragmentation or check of the file
/// gets an <see cref="UpkeepPace"/> of its own from here. Thread-safe.</summary>
/// <param name="readAppliedIndex">Returns the index of the last applied entry, which grows while clients write.</param>
/// <param name="quotaBytes">Not positive if the store has no quota.</param>
internal sealed class UpkeepPacer(Func<ulong> readAppliedIndex, long quotaBytes, TimeProvider time)
{
    // etcdctl waits only five seconds for a physical compaction or a defragmentation. The work runs at full speed once
    // this share of the caller's time has passed, so resting can fail only a call that had less than that to spare.
    private const double PatientShare = 0.1;

    private readonly Lock _lock = new();
    private readonly HashSet<WaitingCaller> _callers = [];

    public TimeProvider Time => time;

    public long QuotaBytes => quotaBytes;

    public ulong AppliedIndex => readAppliedIndex();

    public bool IsAnyCallerWaiting
    {
        get
        {
            lock (_lock)
                return _callers.Count > 0;
        }
    }

    public bool IsAnyCallerShortOfTime
    {
        get
        {
            lock (_lock)
                return _callers.Any(caller => time.GetElapsedTime(caller.WaitingSince) >= caller.Patience);
        }
    }

    /// <summary>Begins to pace a piece of background work, whose first step starts now.</summary>
    /// <param name="readUsedBytes">Returns the size that must not reach the quota while the work goes on.</param>
    public UpkeepPace Begin(Func<long> readUsedBytes) => new(this, readUsedBytes);

    /// <summary>Notes that a call waits for background work. Dispose the result when the call ends.</summary>
    /// <param name="deadline">The call's deadline in UTC, or <see cref="DateTime.MaxValue"/> if it has none.</param>
    public IDisposable AddWaitingCaller(DateTime deadline)
    {
        TimeSpan patience = (deadline - time.GetUtcNow().UtcDateTime) * PatientShare;
        var caller = new WaitingCaller(this, time.GetTimestamp(), patience);
        lock (_lock)
            _callers.Add(caller);
        return caller;
    }

    private sealed class WaitingCaller(UpkeepPacer pacer, long waitingSince, TimeSpan patience) : IDisposable
    {
        public long WaitingSince => waitingSince;

        public TimeSpan Patience => patience;

        public void Dispose()
        {
            lock (pacer._lock)
                pacer._callers.Remove(this);
        }
    }
}
