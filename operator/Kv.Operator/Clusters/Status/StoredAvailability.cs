using k8s.Models;
using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Status;

/// <summary>Reads the condition Available, which is the only place where the status stores since when a cluster has had
/// a quorum.</summary>
internal static class StoredAvailability
{
    /// <summary>Returns the time since which the cluster has had a quorum; null if it has none.</summary>
    public static DateTime? SinceOf(V1KvCluster cluster)
    {
        V1Condition? condition = StoredConditions.Find(cluster.Status, ConditionTypes.Available);
        return condition?.Status == "True" ? condition.LastTransitionTime : null;
    }
}
