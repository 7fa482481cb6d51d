namespace Kv.Operator.Clusters.Model;

/// <summary>The lifecycle phase of a member.</summary>
public enum MemberPhase
{
    /// <summary>The member is being added, and is not yet known to be a voter.</summary>
    Joining,

    /// <summary>The member has joined as a voter, and is meant to stay.</summary>
    Ready,

    /// <summary>A scale-down is removing the member, whether it is healthy or not.</summary>
    Leaving,

    /// <summary>A new member is taking this member's place. If this member still serves, it is removed only after the
    /// new member has joined.</summary>
    Replacing,
}

/// <summary>Why a member is being replaced. This decides what happens to its volume.</summary>
public enum ReplacementCause
{
    /// <summary>The member's data is damaged or lost. Its volume is deleted once the replacement is a voter.</summary>
    BadData,

    /// <summary>The member does not serve, but its data may be intact, so its volume is retained.</summary>
    Unhealthy,

    /// <summary>The member never became a voter, so its volume holds nothing that the voters lack.</summary>
    JoinAborted,

    /// <summary>The member is being moved, because it shares a node or zone with too many other members. If the move
    /// fails, the member stays in the cluster.</summary>
    Placement,

    /// <summary>The member's data differs from that of the other members. Its volume is retained, because the other
    /// members may be the ones with the wrong data.</summary>
    Outvoted,
}

/// <summary>The state of one member that the operator saves in the KvCluster's status.</summary>
/// <param name="Serial">The number at the end of the member's name, which is never reused.</param>
public sealed record MemberRecord(string Name, int Serial)
{
    public MemberPhase Phase { get; init; }

    /// <summary>Why the member is being replaced. This is null unless the phase is <see cref="MemberPhase.Replacing"/>,
    /// and also if an earlier release of the operator, which recorded no cause, began the replacement.</summary>
    public ReplacementCause? Cause { get; init; }

    /// <summary>When the member entered its current phase.</summary>
    public DateTimeOffset Since { get; init; }

    /// <summary>Whether this is the first member, which bootstraps the cluster.</summary>
    public bool IsSeed { get; init; }

    /// <summary>Since when the member has not been healthy, for example because it does not answer the operator; null
    /// while it is healthy.</summary>
    public DateTimeOffset? SilentSince { get; init; }

    /// <summary>How often the operator has restarted the member's pod to repair it, since the member was last
    /// healthy.</summary>
    public int Restarts { get; init; }

    public DateTimeOffset? RestartedAt { get; init; }

    /// <summary>The hash of the pod template that a rollout has given to the member; empty if there is none. If the
    /// member fails afterwards, the operator suspects the template rather than the member.</summary>
    public string RolledTo { get; init; } = "";

    /// <summary>The hash of the pod template with which the member last worked, and to which it returns if a rollout
    /// fails; empty if that is unknown.</summary>
    public string Served { get; init; } = "";

    /// <summary>Since when the member has been unhealthy although its pod is on a Kubernetes node that is up; null if
    /// the member is not failing in that way.</summary>
    public DateTimeOffset? FailingSince { get; init; }

    public DateTimeOffset? DefragmentedAt { get; init; }

    /// <summary>Explains to users why the member is in its current phase.</summary>
    public string Reason { get; init; } = "";
}
