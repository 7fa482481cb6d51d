namespace Kv.Operator.Clusters.Model;

/// <summary>A KvRestore, with the state that the cluster had when the operator showed the user what the restore would
/// keep and lose. The planner compares that state with the present one before it begins the restore.</summary>
/// <param name="Recovery">The recovery record that is stored when the restore begins.</param>
/// <param name="ClusterId">The cluster's ID when the restore was prepared.</param>
public sealed record ObservedRestore(RecoveryRecord Recovery, ulong ClusterId)
{
    /// <summary>When the cluster lost its quorum; null if it had a quorum when the restore was prepared.</summary>
    public DateTimeOffset? QuorumLostSince { get; init; }

    /// <summary>Whether the restore may run only while the cluster has no quorum.</summary>
    public bool NeedsQuorumLoss { get; init; }

    /// <summary>Whether the KvRestore asks to rebuild the cluster from a surviving member but names none, so that the
    /// source with the most recent Raft log must be used.</summary>
    public bool WantsBestSurvivor { get; init; }

    /// <summary>The revision of the data that the plan names; null if there is no plan, or if it names none.</summary>
    public long? Revision { get; init; }

    /// <summary>Whether a user has chosen the revision at which the restored cluster begins, and the restore's plan
    /// warns that this revision may be lower than one that clients have already seen.</summary>
    public bool MayGoBack { get; init; }

    /// <summary>When the KvRestore's plan, which states what would be kept and lost and which the user must confirm,
    /// expires. This is null until the restore has a plan. It is also null once a restore that makes a standby cluster
    /// take over from another site can no longer be called off.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }
}
