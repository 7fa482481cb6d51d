namespace Kv.Operator.Planning;

/// <summary>The lifecycle phase of a member.</summary>
public enum MemberPhase
{
    /// <summary>Being added; not yet known to be a voter.</summary>
    Joining,

    /// <summary>Has joined as a voter and is meant to stay.</summary>
    Ready,

    /// <summary>Being removed by a scale-down, whether healthy or not.</summary>
    Leaving,

    /// <summary>Beyond repair. The member and its volume are removed, and a new member replaces it.</summary>
    Replacing,
}

/// <summary>The saved state of one member.</summary>
public sealed record MemberRecord(string Name, int Serial)
{
    public MemberPhase Phase { get; init; }

    /// <summary>When the member entered its current phase.</summary>
    public DateTimeOffset Since { get; init; }

    /// <summary>Whether this is the first member, which bootstraps the cluster.</summary>
    public bool IsSeed { get; init; }

    /// <summary>When the member stopped serving; null while it serves.</summary>
    public DateTimeOffset? SilentSince { get; init; }

    /// <summary>The number of restarts by the operator since the member last served.</summary>
    public int Restarts { get; init; }

    public DateTimeOffset? RestartedAt { get; init; }

    /// <summary>The template hash to which the member was last updated while healthy. If it fails afterwards, the
    /// template is the suspect rather than the member.</summary>
    public string RolledTo { get; init; } = "";

    public DateTimeOffset? DefragmentedAt { get; init; }

    /// <summary>Explains the current phase to users.</summary>
    public string Reason { get; init; } = "";
}
