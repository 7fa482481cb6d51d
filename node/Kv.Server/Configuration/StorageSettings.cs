using Kv.Replication;

namespace Kv.Server.Configuration;

/// <summary>Storage locations, retention and limits.</summary>
public sealed record StorageSettings
{
    public required string DataDirectory { get; init; }

    /// <summary>The dedicated WAL directory, or null if there is none.</summary>
    public required string? DedicatedWalDirectory { get; init; }

    /// <summary>The path of a marker file outside the data directory, which records that the member has had data. Null
    /// if unused.</summary>
    public string? DataMarker { get; init; }

    public required long SnapshotEntries { get; init; }

    public required long CatchUpEntries { get; init; }

    /// <summary>How many snapshot files are kept; null keeps all.</summary>
    public required int? SnapshotFilesMax { get; init; }

    /// <summary>How many log files are kept; null keeps all.</summary>
    public required int? LogFilesMax { get; init; }

    /// <summary>The database size at which writes are rejected. Null means no quota.</summary>
    public required long? QuotaBytes { get; init; }

    /// <summary>The free space in the database from which a start defragments it. 0 means never.</summary>
    public long DefragThresholdBytes { get; init; }

    public required TimeSpan BatchInterval { get; init; }

    /// <summary>The size from which a batch does not wait for the end of the interval.</summary>
    public long EarlyCommitBytes { get; init; } = long.MaxValue;

    public required int BatchOperationsMax { get; init; }

    /// <summary>Skips fsync. For tests only, because a crash can then lose acknowledged writes.</summary>
    public required bool IsSyncSkipped { get; init; }

    public MemberFiles Files => new(DataDirectory, DedicatedWalDirectory ?? "");
}

/// <summary>The auto-compaction policy and the compaction batch size.</summary>
public sealed record CompactionSettings
{
    public required AutoCompaction Auto { get; init; }

    /// <summary>Whether the oldest history is compacted before it fills the quota or the memory.</summary>
    public bool CompactsBeforeFull { get; init; }

    public required int BatchRevisions { get; init; }
}

/// <summary>How much history auto-compaction keeps.</summary>
public abstract record AutoCompaction
{
    public sealed record Off : AutoCompaction;

    /// <summary>Compacts revisions older than the retention period.</summary>
    public sealed record ByAge(TimeSpan Retention) : AutoCompaction;

    /// <summary>Keeps only the given number of most recent revisions.</summary>
    public sealed record ByRevisions(long Retention) : AutoCompaction;
}
