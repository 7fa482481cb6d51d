namespace Kv.Operator.Clusters.Model;

/// <summary>A requested change of the members' version.</summary>
/// <param name="From">The last image that ran on all members.</param>
/// <param name="To">The target image's tag or digest, in a form that is valid in object names.</param>
public sealed record DesiredUpgrade(string From, string To)
{
    /// <summary>Whether a snapshot should be taken first.</summary>
    public bool TakesSnapshot { get; init; }

    /// <summary>Whether a snapshot destination is configured.</summary>
    public bool HasDestination { get; init; }
}
