namespace Kv.Operator.Clusters.Model;

/// <summary>Where the data comes from in a recovery.</summary>
public enum RecoverySource
{
    Survivor,
    Snapshot,
    Archive,

    /// <summary>The recovery returns to the most recent of the member volumes that an earlier recovery took out of use
    /// and kept.</summary>
    OldVolumes,
    Standby,
}

/// <summary>The steps of a recovery. Each is saved before it starts.</summary>
public enum RecoveryStep
{
    /// <summary>The operator stops all of the cluster's pods. No data is lost yet, and the user can still withdraw the
    /// request for the recovery.</summary>
    Fencing,

    /// <summary>The operator takes all claims out of use, except that of the surviving member that supplies the data.
    /// That member starts with --force-new-cluster.</summary>
    Forcing,

    /// <summary>The surviving member that supplies the data restarts without --force-new-cluster.</summary>
    Restarting,

    /// <summary>The first member of the restored cluster starts, but the client Service does not select it yet. The old
    /// cluster is intact, so the user can still withdraw the request for the recovery.</summary>
    Seeding,

    /// <summary>The operator takes the old members' claims out of use, which abandons the old cluster.</summary>
    Clearing,

    /// <summary>The recovery has replaced the data.</summary>
    Ending,
}

/// <summary>A recovery in progress, which replaces a cluster's data from a backup, a surviving member or another
/// volume. It is saved in the KvCluster's status, because it cannot be derived from observation.</summary>
/// <param name="Request">What requested the recovery, as kvr/NAME. It is only shown to users.</param>
/// <param name="Number">The recovery's sequence number in this cluster, starting at 1.</param>
public sealed record RecoveryRecord(string Request, int Number)
{
    public RecoverySource Source { get; init; }

    /// <summary>The member whose volume has the data to recover from; empty until that member is chosen.</summary>
    public string Member { get; init; } = "";

    /// <summary>The name of the KvSnapshot to restore; empty if the data comes from another source.</summary>
    public string Snapshot { get; init; } = "";

    /// <summary>In a switchover to this standby cluster, the ID of the seal that stopped the cluster at the other site.
    /// The standby's data must match that cluster's data at the seal. This is null for any other recovery.</summary>
    public string? Seal { get; init; }

    /// <summary>The UID of the KvRestore that requested the recovery. It is empty if an operator before 10.3.0
    /// began the recovery, which then cannot go on.</summary>
    public string RestoreUid { get; init; } = "";

    /// <summary>The revision at which the restored cluster begins (see <see cref="RevisionFloor"/>); 0 if the recovery
    /// sets no such revision.</summary>
    public long NewRevision { get; init; }

    /// <summary>The ID of the restored cluster. It is 0 until the first member of that cluster, <see cref="Member"/>,
    /// has answered the operator as a working member.</summary>
    public ulong NewClusterId { get; init; }

    public RecoveryStep Step { get; init; }

    public DateTimeOffset StartedAt { get; init; }

    /// <summary>The number that was next in line for a member's name when the recovery began. Members with lower
    /// numbers belong to the old cluster.</summary>
    public int FirstSerial { get; init; }

    /// <summary>Returns the name of the restored cluster's first member, during the steps in which the recovery starts
    /// that member and puts it in the place of the old members. Until that member works, the cluster's status still
    /// lists the old members instead. Returns null in other steps, if a surviving member supplies the data, or if no
    /// volume has the data yet.</summary>
    public string? Successor()
    {
        bool startsNewMember = Source != RecoverySource.Survivor && Member.Length > 0;
        bool isSwitching = Step is RecoveryStep.Seeding or RecoveryStep.Clearing;
        return startsNewMember && isSwitching ? Member : null;
    }

    /// <summary>Returns a phrase that names the source of the data, for use within a message to users.</summary>
    public string DescribeSource() => Source switch
    {
        RecoverySource.Survivor => $"the survivor {Member}",
        RecoverySource.Snapshot => $"the snapshot {Snapshot}",
        RecoverySource.Archive => "the archive",
        RecoverySource.Standby => "the standby's data",
        _ => $"the old volume of {Member}",
    };
}

/// <summary>A recovery that has ended, with or without success.</summary>
/// <param name="Request">What requested the recovery, as kvr/NAME. It is only shown to users.</param>
/// <param name="Number">The recovery's sequence number in this cluster, starting at 1.</param>
public sealed record PastRecovery(string Request, int Number)
{
    public string RestoreUid { get; init; } = "";

    /// <summary>Whether the recovery replaced the cluster's data. It is false if the cluster kept its data, and also if
    /// an earlier release of the operator, which did not record this, ended the recovery.</summary>
    public bool IsRestored { get; init; }

    public long NewRevision { get; init; }

    public DateTimeOffset StartedAt { get; init; }

    public DateTimeOffset EndedAt { get; init; }

    /// <summary>Describes for users how the recovery ended.</summary>
    public string Outcome { get; init; } = "";
}
