using Kv.Store;

namespace Kv.Server.Consensus;

/// <summary>Divides a store's size at one moment into current data and history, and derives the sizes at which a member
/// acts. The more of the quota the current data takes, the higher these marks are, so that some history always stays.
/// <code>
/// | current data | history ...   |   |      |      |
/// 0                         Target   Start  Wait   quota
/// </code></summary>
/// <param name="UsedBytes">The pages in use, and the changes that wait for their commit.</param>
internal readonly record struct StoreSpace(long QuotaBytes, long UsedBytes, KeyUsage Usage)
{
    // This leaves room for a burst of writes, and stays below the 80% at which monitoring warns.
    private const double StartShare = 0.7;

    // The history may always take this part of the room that the current data leaves.
    private const int HistoryPart = 4;

    // A compaction frees at most this part of the quota, unless writes have outrun the last one.
    private const int StepPart = 10;

    // Less history than this part of the quota is not worth deleting.
    private const int GainPart = 100;

    // Room for two batches, because a commit needs new pages before it frees any.
    private const long WaitMarginBytesMax = 16 << 20;

    // Pages are at least a quarter full. Any further space belongs to other buckets, such as that of the leases.
    private const double PageBytesPerRowByteMax = 4;

    // The heap that the key index needs for a key that has been rewritten, and for each old revision.
    private const int HeapBytesPerKey = 192;
    private const int HeapBytesPerOldRevision = 32;

    /// <summary>An estimate of what a compaction of the whole history would free.</summary>
    public long HistoryBytes =>
        Math.Min(UsedBytes, (long)(RowBytes(Usage.HistoryBytes, Usage.OldRevisions) * PageBytesPerRowByte));

    public long CurrentBytes => UsedBytes - HistoryBytes;

    public long GainBytesMin => QuotaBytes / GainPart;

    /// <summary>The size from which the leader compacts.</summary>
    public long StartBytes =>
        Math.Max((long)(QuotaBytes * StartShare), CurrentBytes + ((QuotaBytes - CurrentBytes) / HistoryPart));

    /// <summary>The size from which writes wait for a compaction.</summary>
    public long WaitBytes => QuotaBytes - Math.Min(ReserveBytes / 2, WaitMarginBytesMax);

    private long TargetBytes => StartBytes - Math.Min(QuotaBytes / StepPart, (StartBytes - CurrentBytes) / 2);

    private long ReserveBytes => QuotaBytes - StartBytes;

    private double PageBytesPerRowByte => Math.Clamp(
        (double)UsedBytes / Math.Max(1, RowBytes(Usage.StoredBytes, Usage.Keys + Usage.OldRevisions)),
        1,
        PageBytesPerRowByteMax);

    /// <summary>Whether deleting history can make room for a write. If it cannot, the history must stay.</summary>
    public bool CanFreeRoomFor(long cost) => HistoryBytes >= GainBytesMin && CurrentBytes + cost < QuotaBytes;

    /// <summary>Returns how much history must go to keep the store within its quota, or null if none must.</summary>
    /// <param name="waitingBytes">The cost of a write that waits for room, or 0.</param>
    /// <param name="isLeader">A follower starts later, so that it does not repeat the leader's compaction. It must
    /// still act, because its quota may be smaller, or the leader may not compact at all.</param>
    public HistoryGoal? FindQuotaGoal(long waitingBytes, bool isLeader)
    {
        long neededBytes = UsedBytes + waitingBytes;
        bool isDue = UsedBytes >= StartBytes + (isLeader ? 0 : ReserveBytes / 4) || neededBytes >= WaitBytes;
        if (QuotaBytes <= 0 || !isDue || !CanFreeRoomFor(waitingBytes))
            return null;

        long excessBytes = Math.Max(UsedBytes - TargetBytes, neededBytes - WaitBytes + GainBytesMin);
        return new HistoryGoal((long)(excessBytes / PageBytesPerRowByte), Backend.RowOverheadBytes, ByteWeight: 1)
        {
            IsUrgent = neededBytes >= StartBytes + (ReserveBytes / 2),
        };
    }

    /// <summary>Returns how many old revisions must go to keep the key index within a third of the heap, or null if
    /// none must. However many keys there are, the old revisions may take a sixteenth of the heap.</summary>
    /// <inheritdoc cref="FindQuotaGoal" path="/param[@name='isLeader']"/>
    public HistoryGoal? FindMemoryGoal(long heapBytes, bool isLeader)
    {
        long roomBytes = Math.Max((heapBytes / 3) - (Usage.Keys * HeapBytesPerKey), heapBytes / 16);
        long allowed = roomBytes / HeapBytesPerOldRevision;
        long step = allowed / StepPart;
        return Usage.OldRevisions > allowed + (isLeader ? 0 : step)
            ? new HistoryGoal(Usage.OldRevisions - allowed + step, RowWeight: 1, ByteWeight: 0) { IsUrgent = true }
            : null;
    }

    private static long RowBytes(long bytes, long rows) => bytes + (rows * Backend.RowOverheadBytes);
}
