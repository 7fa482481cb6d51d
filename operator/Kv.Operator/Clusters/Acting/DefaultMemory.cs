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

/// <summary>Gives a member a memory request and limit if neither its spec nor its namespace does. kv-node derives its
/// budgets from the limit.
///
/// A cluster that has run without a limit may need more than the default, so only new clusters get it. Their claims
/// record that, because claims outlive the pods and the KvCluster. The values are not part of the template hash.
/// </summary>
internal sealed class DefaultMemory(IKubernetesClient client)
{
    private const string Memory = "memory";

    private static readonly string Request = $"{StoreSizing.DefaultRequestMebibytes}Mi";

    /// <summary>Whether to mark a new claim: it is the first of a new cluster, or the others are marked.</summary>
    public static bool AppliesTo(ClusterLayout layout, ObservedCluster observed) =>
        observed.Volumes.Any(volume => volume is { IsOurs: true, HasDefaultMemory: true }) ||
        (observed.Record is { ClusterId: 0, Recovery: null } && layout.Spec.Bootstrap?.FromEtcd is null);

    /// <summary>Returns the pod to create. Dry runs show the namespace's defaults and restrictions.</summary>
    public async Task<V1Pod> AddAsync(
        V1Pod pod, ClusterLayout layout, IEnumerable<ObservedVolume> volumes, CancellationToken cancellationToken)
    {
        string member = pod.GetLabel(Names.Member);
        if (HasMemory(pod) || !volumes.Any(volume => volume.Member == member && volume.HasDefaultMemory))
            return pod;

        (V1Pod? plain, bool isOverQuota) = await DryRunAsync(pod, cancellationToken);
        if (isOverQuota || (plain is not null && HasMemory(plain)))
            return pod;

        V1Pod limited = WithMemory(pod, StoreSizing.DefaultMemoryMebibytes(layout.QuotaBytes));
        (V1Pod? admitted, isOverQuota) = await DryRunAsync(limited, cancellationToken);

        // If a quota requires a limit, the pod may fit once the pod that it replaces is deleted.
        return admitted is not null || (plain is null && isOverQuota) ? limited : pod;
    }

    private static bool HasMemory(V1Pod pod) =>
        pod.Spec.Containers.FirstOrDefault(container => container.Name == MemberPod.Container)?.Resources is { } given
        && (given.Limits?.ContainsKey(Memory) == true || given.Requests?.ContainsKey(Memory) == true);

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
