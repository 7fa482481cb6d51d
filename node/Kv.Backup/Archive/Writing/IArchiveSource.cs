using Kvoperator;

namespace Kv.Backup;

/// <summary>The cluster that is archived. Every failure is an <see cref="IOException"/> or a
/// <see cref="Primitives.CommandFailedException"/>. Thread-safe.</summary>
public interface IArchiveSource
{
    /// <summary>How many milliseconds each member's clock was ahead of the archiver's at the last hold request. A
    /// member is omitted if its response was too slow for an accurate measurement.</summary>
    IReadOnlyDictionary<ulong, long> ClockOffsets { get; }

    /// <summary>Asks all members to keep their log from an index on; see
    /// <see cref="Kv.Replication.LogHolds"/>.</summary>
    /// <returns>The responses, the leader's first. There is at least one, and all are from the same cluster.</returns>
    Task<IReadOnlyList<HoldResponse>> HoldAsync(ulong index, bool wantsMarks, CancellationToken cancellationToken);

    /// <summary>Streams the log of a member that <see cref="HoldAsync"/> returned; see
    /// <see cref="Kv.Replication.LogFeedCursor"/>. Each batch is valid until the next is read. The stream fails if the
    /// member sends nothing for too long, and ends if a new login is needed.</summary>
    IAsyncEnumerable<LogBatch> FollowAsync(HoldResponse member, ulong index, CancellationToken cancellationToken);

    /// <summary>Stores a whole snapshot, with a label that has its index and term.</summary>
    Task TakeSnapshotAsync(SnapshotStorage storage, string owner, ulong clusterId, CancellationToken cancellationToken);
}
