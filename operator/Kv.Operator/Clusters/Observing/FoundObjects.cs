using k8s.Models;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Clusters.Observing;

/// <summary>The pods and claims that belong to a cluster, or that have the names of its members.</summary>
/// <param name="LabelledClaims">All claims that have the cluster's label, whether they are for a member's data
/// directory or for its write-ahead log.</param>
internal sealed record FoundObjects(
    IReadOnlyList<V1Pod> Pods,
    IReadOnlyList<V1PersistentVolumeClaim> DataClaims,
    IReadOnlyList<V1PersistentVolumeClaim> LabelledClaims)
{
    public IReadOnlyList<V1PersistentVolumeClaim> LogClaims => [.. LabelledClaims.Where(IsLogClaim)];

    public static bool IsLogClaim(V1PersistentVolumeClaim claim) => ClusterLayout.MemberOfLog(claim.Name()) is not null;
}
