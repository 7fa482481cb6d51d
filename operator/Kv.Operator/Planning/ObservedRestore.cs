namespace Kv.Operator.Planning;

/// <summary>A KvRestore, with the state of the cluster for which it was prepared.</summary>
/// <param name="Recovery">The record that it would begin.</param>
/// <param name="ClusterId">The cluster's ID at that time.</param>
public sealed record ObservedRestore(RecoveryRecord Recovery, ulong ClusterId)
{
    /// <summary>Since when the cluster had no quorum at that time; null if it had one.</summary>
    public DateTimeOffset? QuorumLostSince { get; init; }

    /// <summary>Whether it must never stop members that have a quorum.</summary>
    public bool NeedsQuorumLoss { get; init; }

    /// <summary>Whether the operator has chosen the survivor.</summary>
    public bool WantsBestSurvivor { get; init; }

    /// <summary>Null until it has a plan.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }
}

/// <summary>The recover annotation, as far as the planner needs it. A KvRestore carries it out.</summary>
public sealed record AnnotatedRequest(string Text)
{
    /// <summary>Why it has no effect; null if it may have one.</summary>
    public string? Problem { get; init; }

    /// <summary>Whether a healthy cluster is ready in spite of it: it is a dry run, or was handled before.</summary>
    public bool IsHarmless { get; init; }
}
