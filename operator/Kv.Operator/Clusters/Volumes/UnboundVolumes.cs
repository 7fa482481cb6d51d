using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Volumes;

/// <summary>Explains why a pod is waiting for its volume. The scheduler does not report that the claim's storage class
/// is missing.</summary>
internal static class UnboundVolumes
{
    private const string DefaultClass = "storageclass.kubernetes.io/is-default-class";

    /// <summary>If the pod cannot be scheduled because its claim's storage class does not exist, returns the pod with
    /// that cause added to its problem text. Otherwise returns the pod unchanged.</summary>
    public static async Task<ObservedPod> ExplainAsync(
        ObservedPod pod, V1PersistentVolumeClaim? claim, IKubernetesClient client, CancellationToken cancellationToken)
    {
        bool isWaiting = pod.Problem == PodProblem.Unschedulable && claim is not null &&
            string.IsNullOrEmpty(claim.Spec.VolumeName);
        if (!isWaiting)
            return pod;

        string? missing = await DescribeMissingClassAsync(claim!.Spec.StorageClassName, client, cancellationToken);
        return missing is null ? pod : pod with { ProblemText = $"{pod.ProblemText} ({missing})" };
    }

    /// <summary>Returns a clause for the status if a claim's storage class does not exist. Returns null if the class
    /// exists, or if the operator may not read it.</summary>
    /// <param name="storageClass">The name of the class; null for the Kubernetes cluster's default class.</param>
    private static async Task<string?> DescribeMissingClassAsync(
        string? storageClass, IKubernetesClient client, CancellationToken cancellationToken)
    {
        try
        {
            if (storageClass is not null)
            {
                V1StorageClass? found =
                    await client.GetAsync<V1StorageClass>(storageClass, cancellationToken: cancellationToken);
                return found is null ? $"there is no storage class {storageClass}" : null;
            }

            var classes = await client.ListAsync<V1StorageClass>(cancellationToken: cancellationToken);
            return classes.Any(each => each.GetAnnotation(DefaultClass) == "true")
                ? null
                : "there is no default storage class";
        }
        catch (KubernetesException exception) when (exception.IsForbidden)
        {
            // An operator that is limited to some namespaces may lack the permission to read StorageClasses.
            return null;
        }
    }
}
