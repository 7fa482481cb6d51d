using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Backups.Archives;

internal enum TrialOutcome
{
    /// <summary>No trial restore has ended with the present destination, keys and Secrets.</summary>
    None,

    Passed,
    Failed,
}

/// <summary>The result of the last trial restore. The status stores whether that trial has passed only in the condition
/// ArchiveVerified, and this type turns the condition into a typed value.</summary>
/// <param name="Condition">The stored condition, which the reconciler saves again unchanged until there is a new
/// result; null if the status has none.</param>
internal sealed record StoredTrialRestore(TrialOutcome Outcome, V1Condition? Condition)
{
    /// <summary>Reads from the condition ArchiveVerified whether the last trial restore has passed.</summary>
    public static StoredTrialRestore Read(V1KvCluster cluster)
    {
        V1Condition? condition = StoredConditions.Find(cluster.Status, ArchiveJobs.ConditionType);
        TrialOutcome outcome = condition?.Status switch
        {
            "True" => TrialOutcome.Passed,
            "False" => TrialOutcome.Failed,
            _ => TrialOutcome.None,
        };
        return new StoredTrialRestore(outcome, condition);
    }
}
