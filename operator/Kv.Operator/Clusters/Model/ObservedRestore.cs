namespace Kv.Operator.Clusters.Model;

/// <summary>A KvRestore, with the state of the cluster for which it was prepared.</summary>
/// <param name="Recovery">The recovery record that is stored when the restore begins.</param>
/// <param name="ClusterId">The cluster's ID when the restore was prepared.</param>
public sealed record ObservedRestore(RecoveryRecord Recovery, ulong ClusterId)
{
    /// <summary>When the cluster lost its quorum; null if it had a quorum when the restore was prepared.</summary>
    public DateTimeOffset? QuorumLostSince { get; init; }

    /// <summary>Whether the restore may run only while the cluster has no quorum.</summary>
    public bool NeedsQuorumLoss { get; init; }

    /// <summary>Whether the request names no survivor, so that the member with the most recent log must be
    /// used.</summary>
    public bool WantsBestSurvivor { get; init; }

    /// <summary>Whether a user has chosen the revision at which the restored cluster begins, and the restore's plan
    /// warns that this revision may be lower than one that clients have already seen.</summary>
    public bool MayGoBack { get; init; }

    /// <summary>When the plan expires; null until the restore has a plan.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }
}

/// <summary>The KvCluster's recover annotation, with which a user requests a restore. This type holds only what the
/// planner needs, because a KvRestore carries out the request.</summary>
public sealed record AnnotatedRequest(string Text)
{
    /// <summary>Why the annotation has no effect; null if no problem is known.</summary>
    public string? Problem { get; init; }

    /// <summary>Whether the request is a dry run or was already handled, and so does not keep a healthy cluster from
    /// being Ready.</summary>
    public bool IsHarmless { get; init; }
}
