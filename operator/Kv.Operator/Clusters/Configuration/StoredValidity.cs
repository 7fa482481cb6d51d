using k8s.Models;
using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Configuration;

/// <summary>Reads from the condition SpecValid what the operator has decided about a cluster's spec.</summary>
internal static class StoredValidity
{
    /// <summary>Whether an operator, perhaps of an earlier release, has accepted the spec exactly as it is now. A
    /// status that a backup tool has restored with the object does not count.</summary>
    public static bool IsAccepted(V1KvCluster cluster) =>
        cluster.Status?.ObservedUid == cluster.Uid() &&
        cluster.Status?.Conditions?.Any(each => each is { Type: ConditionTypes.SpecValid, Status: "True" } &&
            each.ObservedGeneration == cluster.Generation()) == true;
}
