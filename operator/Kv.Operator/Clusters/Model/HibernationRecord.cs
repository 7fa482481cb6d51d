namespace Kv.Operator.Clusters.Model;

public enum HibernationStep
{
    TakingSnapshot,
    Stopping,
    Asleep,
    Waking,
}

/// <param name="Snapshot">The KvSnapshot taken before the members stop; empty if there is none.</param>
public sealed record HibernationRecord(HibernationStep Step, DateTimeOffset Since, string Snapshot)
{
    /// <summary>Whether members are down on purpose, which is neither a fault nor a loss of quorum.</summary>
    public bool ExplainsSilence => Step != HibernationStep.TakingSnapshot;
}
