using Kv.Kubernetes;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Preparing;

/// <summary>Turns the API server's refusal of an object into the problem that the cluster's status reports.</summary>
internal static class ApiRefusal
{
    /// <summary>Returns the problem to report for an object that the API server has refused. An object that the API
    /// server finds invalid was built from the spec, so the spec is reported as invalid. An object that is forbidden,
    /// or that met a server error, may be accepted later without a change of the spec.</summary>
    public static ClusterAction.Blocked ToProblem(KubernetesException refusal)
    {
        bool mayBeAcceptedLater = refusal.IsForbidden || refusal.IsServerFault;
        BlockReason reason = mayBeAcceptedLater ? BlockReason.NotAllowed : BlockReason.InvalidSpec;
        return new ClusterAction.Blocked(reason, Describe(refusal));
    }

    public static string Describe(KubernetesException refusal) =>
        $"The API server rejected an object of this cluster: {refusal.Status.Message}";
}
