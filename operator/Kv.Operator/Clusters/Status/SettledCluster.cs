using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Clusters.Status;

internal static class SettledCluster
{
    /// <summary>Whether the status says that the cluster runs its present spec, and that nothing is changing. The
    /// operator slows its routine checks (<see cref="FleetPace"/>) only for such a cluster.</summary>
    public static bool IsSettled(this V1KvCluster cluster) =>
        cluster.Status is { Phase: "Running", AuthorityRotation: null } &&
        cluster.Status.ObservedGeneration == cluster.Generation() &&
        cluster.DeletionTimestamp() is null;

    /// <summary>Whether the members or their objects have a problem. Other problems, such as a failed backup, do not
    /// change how the cluster's own controller works.</summary>
    public static bool IsDegraded(this V1KvCluster cluster) =>
        StoredConditions.Find(cluster.Status, ConditionTypes.Degraded)?.Status == "True";
}
