using Google.Protobuf;

namespace Kv.Backup;

/// <summary>The moment to restore. At most one of <see cref="Time"/>, <see cref="Revision"/>, <see cref="Index"/> and
/// <see cref="DeletedKey"/> is set. If none is, the latest moment is restored.</summary>
public sealed record RestoreTarget
{
    /// <summary>In UTC. No write after it is restored.</summary>
    public DateTime? Time { get; init; }

    public long? Revision { get; init; }

    /// <summary>An entry of the log.</summary>
    public ulong? Index { get; init; }

    /// <summary>Means the moment just before the last deletion of this key.</summary>
    public ReadOnlyMemory<byte>? DeletedKey { get; init; }

    /// <summary>If set, the deletion is that of any of these keys, and counts from its announcement.
    /// <see cref="DeletedKey"/> then only names the keys in messages.</summary>
    public AnnouncedDeletion? Announced { get; init; }

    /// <summary>The number of the timeline to restore from; null to choose the one that contains the target.</summary>
    public int? Timeline { get; init; }

    /// <summary>Limits the choice to the timelines that are related to this cluster.</summary>
    public string? ClusterId { get; init; }

    /// <summary>A revision that the cluster has reached; null if it was not asked. The archive alone cannot
    /// show that nothing follows its end.</summary>
    public long? ClusterRevision { get; init; }

    /// <summary>The search for <see cref="DeletedKey"/> ignores deletions after this revision of the newest
    /// timeline.</summary>
    public long DeletedBy { get; init; } = long.MaxValue;

    /// <summary>Set if the archive is that of a cluster from which the restored cluster has taken over.</summary>
    public EarlierCluster? Earlier { get; private init; }

    /// <summary>Whether the target is a time, revision or index, and so does not depend on where the log
    /// ends.</summary>
    public bool IsFixed => this is not { Time: null, Revision: null, Index: null };

    /// <summary>Returns this target for the archive of a cluster that the running one has replaced. That archive does
    /// not follow the running cluster, and its writes after the promotion never reached the running cluster.</summary>
    public RestoreTarget In(EarlierCluster earlier) => this with
    {
        Earlier = earlier,
        ClusterId = earlier.ClusterId,
        ClusterRevision = null,
        DeletedBy = earlier.Revision ?? long.MaxValue,
    };
}

/// <summary>A deletion that a client first announces in the key's value, and carries out later.</summary>
/// <param name="IsIn">Whether a value has the announcement.</param>
/// <param name="Review">Gets the deletions that the search has found. The search chooses the last one. This function
/// returns a warning or null, or throws if the user must choose.</param>
public sealed record AnnouncedDeletion(
    IReadOnlyList<ReadOnlyMemory<byte>> Keys,
    Func<ByteString, bool> IsIn,
    Func<IReadOnlyList<(string Key, long Revision)>, string?> Review);

/// <summary>The moment that a replay reached, printed as one line of JSON. The operator parses it.</summary>
/// <param name="Time">The state existed at this time, or just before it.</param>
/// <param name="Hash">What HashKV returns at this moment.</param>
public sealed record RestorePoint(
    int Timeline,
    string ClusterId,
    ulong Index,
    long Revision,
    DateTime Time,
    long Keys,
    int Leases,
    uint Hash,
    long CompactRevision)
{
    /// <summary>The term of the entry at <see cref="Index"/>.</summary>
    public ulong Term { get; init; }

    /// <summary>Tells the user how the result may differ from the requested moment; null if it cannot differ.</summary>
    public string? Warning { get; init; }
}
