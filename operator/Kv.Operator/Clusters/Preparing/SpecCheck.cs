using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Resources.ApiCalls;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Preparing;

/// <summary>Decides which spec is in force: the present one, or the last valid one if the operator or the API server
/// refuses the members' settings. A refused spec is checked again in every pass.</summary>
internal sealed class SpecCheck(IKubernetesClient client, OperatorDefaults defaults)
{
    public async Task<(ClusterLayout Layout, DesiredCluster Desired)> ReadAsync(
        V1KvCluster cluster, PlanTimeouts times, CancellationToken cancellationToken)
    {
        var layout = new ClusterLayout(cluster, defaults) { Spec = cluster.Spec };
        DesiredCluster desired = DesiredStateReader.Read(layout, times);
        string? problem = desired.Problem ?? await TryPodAsync(layout, desired, cancellationToken);
        if (problem is null || MemberSettings.WithLastValid(cluster) is not { } valid)
            return (layout, desired);
        var earlier = new ClusterLayout(cluster, defaults) { Spec = valid };
        return DesiredStateReader.Read(earlier, times) is { Problem: null } kept
            ? (earlier, kept with { Refusal = $"{problem.TrimEnd('.')}. The members keep the last valid settings." })
            : (layout, desired);
    }

    /// <summary>Dry-runs a pod with a template that is new. A policy or a quota may allow it later, so only an invalid
    /// pod counts. The rollout reports the others.</summary>
    private async Task<string?> TryPodAsync(
        ClusterLayout layout, DesiredCluster desired, CancellationToken cancellationToken)
    {
        if (desired.IsDeleting || layout.Cluster.Status?.Settings is not { Templates: { } known } settings ||
            known.Any(each => each.Hash == desired.Template))
        {
            return null;
        }

        if (await DryRunAsync(layout, cancellationToken) is not { } refused)
            return null;

        // A policy that also rejects the present template, for example for lack of the default memory, proves nothing.
        bool isInvalid = refused.IsInvalid && (layout.WithTemplate(known.LastOrDefault()?.Spec) is not { } present ||
            await DryRunAsync(present, cancellationToken) is not { IsInvalid: true });
        bool wasRefused = settings.Refused == true && settings.ObservedGeneration == layout.Cluster.Generation();
        return isInvalid || (wasRefused && !refused.IsRefusal)
            ? $"The API server rejected an object of this cluster: {refused.Status.Message}"
            : null;
    }

    private async Task<KubernetesException?> DryRunAsync(ClusterLayout layout, CancellationToken cancellationToken)
    {
        try
        {
            V1Pod pod = MemberPod.Build(layout, $"{layout.Name}-trial", PodStart.Resume, "", isServing: false);
            await client.CreateAsync(pod, OwnWrites.DryRun, cancellationToken);
            return null;
        }
        catch (KubernetesException exception)
        {
            return exception;
        }
    }
}
