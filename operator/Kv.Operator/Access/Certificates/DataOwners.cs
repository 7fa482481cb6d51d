using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Access.Certificates;

internal static class DataOwners
{
    /// <summary>Returns the owners of a Secret that must last as long as the cluster's data: the KvCluster and its
    /// claims. Kubernetes deletes an object only with its last owner.</summary>
    public static V1OwnerReference[] Of(ClusterLayout layout, IEnumerable<V1PersistentVolumeClaim> claims) =>
    [
        layout.Cluster.MakeOwnerReference(),
        .. claims.Where(claim => claim.DeletionTimestamp() is null).OrderBy(claim => claim.Name()).Select(ReferenceTo),
    ];

    private static V1OwnerReference ReferenceTo(V1PersistentVolumeClaim claim) =>
        new() { ApiVersion = "v1", Kind = "PersistentVolumeClaim", Name = claim.Name(), Uid = claim.Uid() };
}
