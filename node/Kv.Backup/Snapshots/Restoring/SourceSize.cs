namespace Kv.Backup;

/// <summary>The size of an archived member's database. A defragmentation is not in the log, so only this tells a replay
/// that its own file should shrink. It is the default if an earlier release wrote the log.</summary>
/// <param name="QuotaBytes">0 or less if there is no quota.</param>
public readonly record struct SourceSize(long DbBytes, long QuotaBytes)
{
    private const long SlackBytesMin = 16 << 20;
    private const long UnknownSlackBytesMin = 1 << 20;

    private long RoomBytes => QuotaBytes > 0 ? Math.Max(0, QuotaBytes - DbBytes) : long.MaxValue;

    /// <summary>The largest file for a new member, which must have at least half of the source's room for writes.
    /// If that is not known, an eighth of the file may be free.</summary>
    public long MemberBytesMax(long inUseBytes) => DbBytes == 0
        ? inUseBytes + Math.Max(inUseBytes / 7, UnknownSlackBytesMin)
        : DbBytes + (RoomBytes / 2);

    /// <summary>The largest file for a standby. The slack keeps it from defragmenting after every compaction.</summary>
    public long StandbyBytesMax(long inUseBytes) => DbBytes == 0
        ? inUseBytes + Math.Max(inUseBytes, UnknownSlackBytesMin)
        : Math.Min(MemberBytesMax(inUseBytes), DbBytes + Math.Max(DbBytes / 8, SlackBytesMin));
}
