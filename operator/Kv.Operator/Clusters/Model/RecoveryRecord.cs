namespace Kv.Operator.Clusters.Model;

/// <summary>Where the data of a recovery comes from.</summary>
public enum RecoverySource
{
    Survivor,
    Snapshot,
    Archive,

    /// <summary>The most recent of the volumes that an earlier recovery has set aside.</summary>
    OldVolumes,
    Standby,
}

/// <summary>The steps of a recovery. Each is saved before it starts.</summary>
public enum RecoveryStep
{
    /// <summary>All pods are stopped. No data is lost yet, and the request can still be withdrawn.</summary>
    Fencing,

    /// <summary>All claims except the survivor's are fenced, and the survivor starts with --force-new-cluster.
    /// </summary>
    Forcing,

    /// <summary>The survivor restarts without --force-new-cluster.</summary>
    Restarting,

    /// <summary>The first member of the new cluster starts, outside the client Service. The old cluster is intact, so
    /// the request can still be withdrawn.</summary>
    Seeding,

    /// <summary>The old claims are fenced, which abandons the old cluster.</summary>
    Clearing,

    /// <summary>The recovery annotation is removed.</summary>
    Ending,
}

/// <summary>A recovery in progress. It is saved because it cannot be derived from observation.</summary>
/// <param name="Request">The annotation's value, or the kind and name of the KvRestore.</param>
/// <param name="Number">The recovery's sequence number in this cluster, starting at 1.</param>
public sealed record RecoveryRecord(string Request, int Number)
{
    public RecoverySource Source { get; init; }

    /// <summary>The member whose volume has the data; empty if the data has yet to be fetched.</summary>
    public string Member { get; init; } = "";

    /// <summary>The KvSnapshot; empty for any other source.</summary>
    public string Snapshot { get; init; } = "";

    /// <summary>The seal that a standby must match; null unless this is a switchover.</summary>
    public string? Seal { get; init; }

    /// <summary>Empty if an operator without KvRestores began the recovery.</summary>
    public string RestoreUid { get; init; } = "";

    /// <summary>See <see cref="RevisionFloor"/>; 0 for none.</summary>
    public long NewRevision { get; init; }

    /// <summary>The ID of the cluster on <see cref="Member"/>; 0 until that serves.</summary>
    public ulong NewClusterId { get; init; }

    public RecoveryStep Step { get; init; }

    public DateTimeOffset StartedAt { get; init; }

    /// <summary>Members with lower numbers predate the recovery.</summary>
    public int FirstSerial { get; init; }

    /// <summary>The member that runs beside the record until the new cluster serves; null if there is none.</summary>
    public string? Successor() =>
        Source != RecoverySource.Survivor && Member.Length > 0 && Step is RecoveryStep.Seeding or RecoveryStep.Clearing
            ? Member
            : null;

    /// <summary>Names where the data comes from, for a sentence.</summary>
    public string DescribeSource() => Source switch
    {
        RecoverySource.Survivor => $"the survivor {Member}",
        RecoverySource.Snapshot => $"the snapshot {Snapshot}",
        RecoverySource.Archive => "the archive",
        RecoverySource.Standby => "the standby's data",
        _ => $"the old volume of {Member}",
    };
}

/// <summary>A finished recovery.</summary>
public sealed record PastRecovery(string Request, int Number)
{
    public string RestoreUid { get; init; } = "";

    /// <summary>False if the cluster has kept its data, or an earlier operator ended the recovery.</summary>
    public bool IsRestored { get; init; }

    public long NewRevision { get; init; }

    public DateTimeOffset StartedAt { get; init; }

    public DateTimeOffset EndedAt { get; init; }

    /// <summary>Describes the result for users.</summary>
    public string Outcome { get; init; } = "";
}
