namespace Kv.Files.Log;

/// <summary>The contents of a WAL, starting at a snapshot.</summary>
/// <param name="Metadata">The member and cluster IDs.</param>
/// <param name="State">The last hard state.</param>
/// <param name="From">The snapshot at which reading started.</param>
/// <param name="Entries">All entries after that snapshot, without gaps.</param>
/// <param name="Snapshots">The snapshot records up to the commit index, oldest first.</param>
/// <param name="FirstIndex">The lowest index that the remaining segments may hold.</param>
/// <param name="TornTail">The torn last write, if a crash left one. It was never acknowledged.</param>
public sealed record LogContents(
    LogMetadata Metadata,
    LogState State,
    LogSnapshot From,
    IReadOnlyList<LogEntry> Entries,
    IReadOnlyList<LogSnapshot> Snapshots,
    ulong FirstIndex,
    LogTornTail? TornTail)
{
    public ulong LastIndex => Entries.Count > 0 ? Entries[^1].Index : From.Index;
}

/// <summary>An overview of a WAL, used to choose the snapshot from which to read it.</summary>
/// <param name="Metadata">The member and cluster IDs.</param>
/// <param name="State">The last hard state.</param>
/// <param name="Snapshots">The snapshot records up to the commit index, oldest first.</param>
/// <param name="FirstIndex">The lowest index that the remaining segments may hold.</param>
/// <param name="LastIndex">The index of the last entry, or of the last snapshot if that is higher.</param>
public sealed record LogSummary(
    LogMetadata Metadata,
    LogState State,
    IReadOnlyList<LogSnapshot> Snapshots,
    ulong FirstIndex,
    ulong LastIndex);

/// <summary>A torn write at the end of a WAL. <paramref name="Backup"/> is the path of the copy made before the write
/// was erased, or null if none was made.</summary>
public sealed record LogTornTail(LogPosition Place, long Bytes, string? Backup);
