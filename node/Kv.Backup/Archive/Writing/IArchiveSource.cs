using Kvoperator;

namespace Kv.Backup;

/// <summary>The cluster that is archived. Every failure is an <see cref="IOException"/> or a
/// <see cref="Primitives.CommandFailedException"/>. Thread-safe.</summary>
public interface IArchiveSource
{
    /// <summary>How many milliseconds each member's clock was ahead of the archiver's when it was last asked. A member
    /// is left out if it answered too slowly to tell.</summary>
    IReadOnlyDictionary<ulong, long> ClockOffsets { get; }

    /// <summary>Asks all members to keep their log from an index on.</summary>
    /// <returns>The members that answered, the leader first. They are at least one, all of one cluster.</returns>
    Task<IReadOnlyList<HoldResponse>> HoldAsync(ulong index, bool wantsMarks, CancellationToken cancellationToken);

    /// <summary>The batches of a member that has answered. A silent member is a failure. Each is valid until the next
    /// is read. They end if a new login is needed.</summary>
    IAsyncEnumerable<LogBatch> FollowAsync(HoldResponse member, ulong index, CancellationToken cancellationToken);

    /// <summary>Stores a verified snapshot, with a label that has its index and term.</summary>
    Task TakeSnapshotAsync(SnapshotStorage storage, string owner, ulong clusterId, CancellationToken cancellationToken);
}
