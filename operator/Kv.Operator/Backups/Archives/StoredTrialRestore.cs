using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Backups.Archives;

internal enum TrialOutcome
{
    /// <summary>No trial restore has ended with the present settings.</summary>
    None,

    Passed,
    Failed,
}

/// <summary>The result of the last trial restore of a cluster's archive. The condition ArchiveVerified is the only
/// place where the status stores whether that trial has passed, and this type translates the condition.</summary>
/// <param name="Condition">The stored condition, which is only written back while there is no new result.</param>
internal sealed record StoredTrialRestore(TrialOutcome Outcome, V1Condition? Condition)
{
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
