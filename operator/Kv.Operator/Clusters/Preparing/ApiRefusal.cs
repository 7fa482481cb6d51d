using Kv.Kubernetes;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Preparing;

/// <summary>Turns the API server's refusal of an object into the problem that the cluster's status reports.</summary>
internal static class ApiRefusal
{
    /// <summary>Returns the problem to report for an object that the API server has refused. An object that the API
    /// server finds invalid was built from the spec, so the spec is reported as invalid. An object that is not allowed,
    /// or that met a server error, may be accepted later without a change of the spec.</summary>
    public static ClusterAction.Blocked ToProblem(KubernetesException refusal)
    {
        bool mayBeAcceptedLater = IsNotAllowed(refusal) || refusal.IsServerFault;
        BlockReason reason = mayBeAcceptedLater ? BlockReason.NotAllowed : BlockReason.InvalidSpec;
        return new ClusterAction.Blocked(reason, Describe(refusal));
    }

    /// <summary>Whether a permission, a quota or a policy stands against the request. A ValidatingAdmissionPolicy
    /// answers with the code for an invalid object by default, although the object is valid.</summary>
    public static bool IsNotAllowed(KubernetesException refusal) =>
        refusal.IsForbidden || (refusal.IsRefusal && RefusedAction.QuotesPolicy(refusal.Status.Message));

    /// <summary>Whether the request has failed because an admission webhook does not answer. That can last as long as
    /// a policy's denial, and affects only the requests that the webhook checks.</summary>
    public static bool IsWebhookDown(KubernetesException error) =>
        error.IsServerFault &&
        error.Status.Message?.Contains("failed calling webhook", StringComparison.Ordinal) == true;

    public static string Describe(KubernetesException refusal) =>
        $"The API server rejected an object of this cluster: {refusal.Status.Message}";
}
