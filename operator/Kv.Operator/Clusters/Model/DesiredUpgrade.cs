namespace Kv.Operator.Clusters.Model;

/// <summary>A requested change of the members' version.</summary>
/// <param name="From">The last image that ran on all members.</param>
/// <param name="To">The target image's tag or digest, in a form that is valid in object names.</param>
public sealed record DesiredUpgrade(string From, string To)
{
    /// <summary>Whether the operator should take a snapshot before it gives any member the new image.</summary>
    public bool TakesSnapshot { get; init; }

    /// <summary>Whether the spec names a bucket or volume in which the snapshot before the upgrade can be
    /// stored.</summary>
    public bool HasDestination { get; init; }
}
