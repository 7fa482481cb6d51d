namespace Kv.Operator.Clusters.Model;

public enum HibernationStep
{
    TakingSnapshot,
    Stopping,
    Asleep,
    Waking,
}

/// <summary>The saved progress of a hibernation, in which the operator stops all members and keeps their
/// volumes.</summary>
/// <param name="Snapshot">The KvSnapshot taken before the members stop; empty if there is none.</param>
public sealed record HibernationRecord(HibernationStep Step, DateTimeOffset Since, string Snapshot)
{
    /// <summary>Whether the members may be down on purpose in this step. If so, the operator treats members that do not
    /// respond neither as failed nor as a loss of quorum.</summary>
    public bool ExplainsSilence => Step != HibernationStep.TakingSnapshot;
}
