namespace Kv.Operator.Clusters.Model;

/// <summary>The lifecycle phase of a member.</summary>
public enum MemberPhase
{
    /// <summary>Being added; not yet known to be a voter.</summary>
    Joining,

    /// <summary>Has joined as a voter and is meant to stay.</summary>
    Ready,

    /// <summary>Being removed by a scale-down, whether healthy or not.</summary>
    Leaving,

    /// <summary>A new member takes its place. A member that still serves is removed only after that.</summary>
    Replacing,
}

/// <summary>Why a member is being replaced. This decides what happens to its volume.</summary>
public enum ReplacementCause
{
    /// <summary>Its data is damaged or lost. The volume is deleted once the replacement votes.</summary>
    BadData,

    /// <summary>It does not serve, but its data may be intact. The volume is retained.</summary>
    Unhealthy,

    /// <summary>It never became a voter, so its volume holds nothing that the voters lack.</summary>
    JoinAborted,

    /// <summary>It shares a node or zone with too many members. It stays if the move fails.</summary>
    Placement,

    /// <summary>Its data differs from the others', who may be the wrong ones. The volume is retained.</summary>
    Outvoted,
}

/// <summary>The saved state of one member.</summary>
public sealed record MemberRecord(string Name, int Serial)
{
    public MemberPhase Phase { get; init; }

    /// <summary>Null unless the phase is <see cref="MemberPhase.Replacing"/>. Earlier operators did not record it.
    /// </summary>
    public ReplacementCause? Cause { get; init; }

    /// <summary>When the member entered its current phase.</summary>
    public DateTimeOffset Since { get; init; }

    /// <summary>Whether this is the first member, which bootstraps the cluster.</summary>
    public bool IsSeed { get; init; }

    /// <summary>When the member stopped serving; null while it serves.</summary>
    public DateTimeOffset? SilentSince { get; init; }

    /// <summary>The number of restarts by the operator since the member last served.</summary>
    public int Restarts { get; init; }

    public DateTimeOffset? RestartedAt { get; init; }

    /// <summary>The template hash that a rollout has given to the member. If it fails afterwards, the template is
    /// the suspect rather than the member.</summary>
    public string RolledTo { get; init; } = "";

    /// <summary>The template hash with which the member last served; empty if that is unknown.</summary>
    public string Served { get; init; } = "";

    /// <summary>Since when it has not served, although its pod is on a node that is up.</summary>
    public DateTimeOffset? FailingSince { get; init; }

    public DateTimeOffset? DefragmentedAt { get; init; }

    /// <summary>Explains the current phase to users.</summary>
    public string Reason { get; init; } = "";
}
