using System.Net;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.ApiCalls;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Acting;

/// <summary>Gives a member's pod a memory request and limit if neither the spec nor the namespace's defaults do,
/// because kv-node derives its memory budgets from the limit.
/// <para>A cluster that has run without a limit may need more than the default, so only new clusters get the default.
/// An annotation on their claims records that, because claims outlive the pods and the KvCluster. The default values
/// are not part of the template hash.</para></summary>
internal sealed class DefaultMemory(IKubernetesClient client)
{
    private const string Memory = "memory";

    private static readonly string Request = $"{StoreSizing.DefaultRequestMebibytes}Mi";

    /// <summary>Whether a new claim gets the annotation that gives its member the default memory. That is the case if
    /// the cluster's other claims have the annotation, or if the cluster is new and neither recovers nor adopts an etcd
    /// cluster.</summary>
    public static bool AppliesTo(ClusterLayout layout, ObservedCluster observed)
    {
        if (observed.Volumes.Any(volume => volume is { IsOurs: true, HasDefaultMemory: true }))
            return true;
        bool isNewCluster = observed.Record is { ClusterId: 0, Recovery: null };
        return isNewCluster && layout.Spec.Bootstrap?.FromEtcd is null;
    }

    /// <summary>Returns the pod to create. It gets the operator's default memory request and limit if its claim is
    /// annotated for them, and if neither the spec nor the namespace sets its memory. Dry runs show whether the
    /// namespace adds its own defaults, and whether it admits the operator's default.</summary>
    public async Task<V1Pod> AddAsync(
        V1Pod pod, ClusterLayout layout, IEnumerable<ObservedVolume> volumes, CancellationToken cancellationToken)
    {
        string member = pod.GetLabel(Names.Member);
        if (HasMemory(pod) || !volumes.Any(volume => volume.Member == member && volume.HasDefaultMemory))
            return pod;

        // The first dry run is of the pod as it is. The API server's answer includes any defaults of a LimitRange.
        (V1Pod? plain, bool isPlainOverQuota) = await DryRunAsync(pod, cancellationToken);
        bool hasNamespaceDefault = plain is not null && HasMemory(plain);
        if (isPlainOverQuota || hasNamespaceDefault)
            return pod;

        V1Pod limited = WithMemory(pod, StoreSizing.DefaultMemoryMebibytes(layout.QuotaBytes));
        (V1Pod? admitted, bool isLimitedOverQuota) = await DryRunAsync(limited, cancellationToken);
        if (admitted is not null)
            return limited;

        // If a ResourceQuota requires a memory limit but has no room at present, the pod is refused both with and
        // without the limit. The pod with the limit is the right one in that case, because it may fit once the pod that
        // it replaces is deleted.
        return plain is null && isLimitedOverQuota ? limited : pod;
    }

    /// <summary>Whether the pod's kv-node container has a memory request or a memory limit.</summary>
    private static bool HasMemory(V1Pod pod) =>
        pod.Spec.Containers.FirstOrDefault(container => container.Name == MemberPod.Container)?.Resources is { } given
        && (given.Limits?.ContainsKey(Memory) == true || given.Requests?.ContainsKey(Memory) == true);

    /// <summary>Returns a copy of the pod in which the operator's own containers and init containers have the default
    /// memory request and the given memory limit. A user's sidecars stay as they are.</summary>
    private static V1Pod WithMemory(V1Pod pod, long limitMebibytes)
    {
        V1Pod copy = KubernetesJson.Clone(pod);
        foreach (V1Container container in copy.Spec.Containers.Concat(copy.Spec.InitContainers ?? [])
            .Where(each => Reserved.Containers.Contains(each.Name)))
        {
            V1ResourceRequirements resources = container.Resources ??= new V1ResourceRequirements();
            (resources.Requests ??= new Dictionary<string, ResourceQuantity>())[Memory] = Request;
            (resources.Limits ??= new Dictionary<string, ResourceQuantity>())[Memory] = $"{limitMebibytes}Mi";
        }

        return copy;
    }

    /// <summary>Asks the API server in a dry run whether it would create the pod.</summary>
    /// <returns>The pod as the API server would store it, with the namespace's defaults, or null if it is refused.
    /// IsOverQuota says whether a ResourceQuota was the reason for the refusal.</returns>
    private async Task<(V1Pod? Admitted, bool IsOverQuota)> DryRunAsync(V1Pod pod, CancellationToken cancellationToken)
    {
        try
        {
            return (await client.CreateAsync(pod, OwnWrites.DryRun, cancellationToken), false);
        }
        catch (KubernetesException exception) when (
            exception.IsForbidden || exception.IsInvalid || exception.IsAlreadyExists ||
            exception.Code == HttpStatusCode.BadRequest)
        {
            return (null, exception.IsOverQuota);
        }
    }
}
