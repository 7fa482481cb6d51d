using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Clusters.Status;

internal static class SettledCluster
{
    /// <summary>Whether the status says that the cluster runs its present spec, and that nothing is changing. Only
    /// such a cluster's routine work follows <see cref="FleetPace"/>.</summary>
    public static bool IsSettled(this V1KvCluster cluster) =>
        cluster.Status is { Phase: "Running", AuthorityRotation: null } &&
        cluster.Status.ObservedGeneration == cluster.Generation() &&
        cluster.DeletionTimestamp() is null;
}
