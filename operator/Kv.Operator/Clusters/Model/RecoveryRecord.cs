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
    /// <summary>The operator stops all pods. No data is lost yet, and the user can still withdraw the
    /// request.</summary>
    Fencing,

    /// <summary>The operator takes all claims out of use, except that of the surviving member that supplies the data.
    /// That member starts with --force-new-cluster.</summary>
    Forcing,

    /// <summary>The survivor restarts without --force-new-cluster.</summary>
    Restarting,

    /// <summary>The first member of the new cluster starts, outside the client Service. The old cluster is intact, so
    /// the request can still be withdrawn.</summary>
    Seeding,

    /// <summary>The operator takes the old members' claims out of use, which abandons the old cluster.</summary>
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

    /// <summary>The name of the KvSnapshot to restore; empty if the data comes from another source.</summary>
    public string Snapshot { get; init; } = "";

    /// <summary>In a switchover, the ID of the seal that stopped the source's writes. The standby's data must match the
    /// source's data at that seal. This is null for any other recovery.</summary>
    public string? Seal { get; init; }

    /// <summary>The UID of the KvRestore that requested the recovery. It is empty if the recovery was begun by an
    /// earlier release of the operator, which had no KvRestores.</summary>
    public string RestoreUid { get; init; } = "";

    /// <summary>The revision at which the restored cluster begins (see <see cref="RevisionFloor"/>); 0 if the recovery
    /// sets no such revision.</summary>
    public long NewRevision { get; init; }

    /// <summary>The ID of the restored cluster. It is 0 until the first member of that cluster, <see cref="Member"/>,
    /// serves.</summary>
    public ulong NewClusterId { get; init; }

    public RecoveryStep Step { get; init; }

    public DateTimeOffset StartedAt { get; init; }

    /// <summary>The first member number that belongs to the time after the recovery began. Members with lower numbers
    /// existed before the recovery.</summary>
    public int FirstSerial { get; init; }

    /// <summary>Returns the name of the restored cluster's first member, during the steps in which the recovery starts
    /// that member and switches to it. Until that member serves, the record still lists the old members instead.
    /// Returns null in other steps, if a surviving member supplies the data, or if no volume has the data
    /// yet.</summary>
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

/// <summary>A finished recovery.</summary>
public sealed record PastRecovery(string Request, int Number)
{
    public string RestoreUid { get; init; } = "";

    /// <summary>Whether the recovery replaced the cluster's data. It is false if the cluster kept its data, and also if
    /// an earlier release of the operator, which did not record this, ended the recovery.</summary>
    public bool IsRestored { get; init; }

    public long NewRevision { get; init; }

    public DateTimeOffset StartedAt { get; init; }

    public DateTimeOffset EndedAt { get; init; }

    /// <summary>Describes the result for users.</summary>
    public string Outcome { get; init; } = "";
}
