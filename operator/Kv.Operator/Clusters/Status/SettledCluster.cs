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
}
