namespace Kv.Testing.Linearizability;

/// <summary>The result of a linearizability check.</summary>
/// <param name="Finding">A description of the violation; empty if there is none.</param>
public sealed record Verdict(VerdictKind Kind, string Finding = "")
{
    public static Verdict Linearizable { get; } = new(VerdictKind.Linearizable);

    public bool IsLinearizable => Kind == VerdictKind.Linearizable;
}

public enum VerdictKind
{
    Linearizable,
    Violated,

    /// <summary>The search reached its step limit without finding a valid order.</summary>
    Undecided,
}
