using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Status;

/// <summary>Reads the condition Degraded, which tells the members' problems from the others in the status.</summary>
internal static class StoredDegradation
{
    /// <summary>Whether the members or their objects have a problem. Other problems, such as a failed backup, do not
    /// change how the cluster's own controller works.</summary>
    public static bool IsDegraded(this V1KvCluster cluster) =>
        StoredConditions.Find(cluster.Status, ConditionTypes.Degraded)?.Status == "True";
}
