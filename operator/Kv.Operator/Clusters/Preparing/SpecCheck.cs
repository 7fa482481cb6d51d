using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Resources.ApiCalls;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Preparing;

/// <summary>Decides which spec is in force. That is the present spec, unless the operator or the API server refuses its
/// settings for the members. The members then keep the last valid settings, and the refused spec is checked again in
/// every pass.</summary>
internal sealed class SpecCheck(IKubernetesClient client, OperatorDefaults defaults)
{
    /// <summary>Returns the spec that the operator acts on, and the desired state that follows from it. That is
    /// normally the KvCluster's present spec. If that spec is invalid, the last valid settings from the status take its
    /// place, so that the members are still repaired. Without usable earlier settings, the present spec is returned in
    /// spite of its problem.</summary>
    public async Task<(ClusterLayout Layout, DesiredCluster Desired)> ReadAsync(
        V1KvCluster cluster, PlanTimeouts times, CancellationToken cancellationToken)
    {
        var layout = new ClusterLayout(cluster, defaults) { Spec = SecuritySettings.SpecOf(cluster) };
        DesiredCluster desired = DesiredStateReader.Read(layout, times);
        string? forbidden = await FindForbiddenAsync(cluster, cancellationToken);
        string? problem = desired.Problem ?? forbidden ?? await TryPodAsync(layout, desired, cancellationToken);
        if (problem is null)
            return (layout, desired);
        if (forbidden is not null)
        {
            layout = new ClusterLayout(cluster, defaults);
            desired = DesiredStateReader.Read(layout, times) with { Problem = problem };
        }

        if (MemberSettings.WithLastValid(cluster) is not { } valid)
            return (layout, desired);
        var earlier = new ClusterLayout(cluster, defaults) { Spec = valid };
        return DesiredStateReader.Read(earlier, times) is { Problem: null } kept
            ? (earlier, kept with { Refusal = $"{problem.TrimEnd('.')}. The members keep the last valid settings." })
            : (layout, desired);
    }

    /// <summary>Returns the message for a setting that only a cluster which already has it may keep: access to the
    /// host, or a login in an endpoint. Returns null if the spec has none, or may keep them.</summary>
    private async Task<string?> FindForbiddenAsync(V1KvCluster cluster, CancellationToken cancellationToken)
    {
        string[] refused = TenantLimits.FindRefused(cluster, defaults);
        bool hasNewLogin = EndpointLogins.In(cluster.Spec).Any() && !StoredValidity.IsAccepted(cluster);
        if (refused.Length == 0 && !hasNewLogin)
            return null;

        // A cluster that no pass has recorded is either new, and has no pods, or has lost its status.
        IReadOnlyList<V1Pod> pods = cluster.Status?.ObservedGeneration is null
            ? await new LiveObjects(client).PodsOfAsync(cluster.Namespace(), cluster.Name(), cancellationToken)
            : [];
        if (TenantLimits.AreRunning(refused, cluster, pods))
            return null;
        return refused.Length > 0 ? TenantLimits.Describe(refused) : EndpointLogins.Problem;
    }

    /// <summary>Asks the API server in a dry run whether it accepts a member's pod, if the spec has a pod template that
    /// the status does not list yet. Only a pod that is invalid counts as a problem of the spec. A pod that a policy or
    /// a quota forbids may be allowed later, so the rollout reports such a refusal instead.</summary>
    /// <returns>The API server's error if the spec is invalid; otherwise null.</returns>
    private async Task<string?> TryPodAsync(
        ClusterLayout layout, DesiredCluster desired, CancellationToken cancellationToken)
    {
        if (desired.IsDeleting || layout.Cluster.Status?.Settings is not { Templates: { } known } settings)
            return null;
        if (known.Any(each => each.Hash == desired.Template))
            return null;

        KubernetesException? error = await DryRunAsync(layout, cancellationToken);
        if (error is null)
            return null;
        bool isInvalid = error.IsInvalid && !ApiRefusal.IsNotAllowed(error);
        if (isInvalid && await IsCausedBySpecAsync(layout, known.LastOrDefault(), cancellationToken))
            return ApiRefusal.Describe(error);

        // An error that is no refusal, such as a server error, proves nothing. A spec that was refused before therefore
        // stays refused.
        bool wasRefused = settings.Refused == true && settings.ObservedGeneration == layout.Cluster.Generation();
        return wasRefused && !error.IsRefusal ? ApiRefusal.Describe(error) : null;
    }

    /// <summary>Whether the new spec is the reason why the API server has found a member's pod invalid in a dry run.
    /// The spec is not the reason if a pod with the previous settings is invalid too. For example, a policy may demand
    /// a memory limit, and the pod of a dry run lacks the operator's default limit.</summary>
    /// <param name="latest">The newest pod settings that the status stores; null if it stores none.</param>
    private async Task<bool> IsCausedBySpecAsync(
        ClusterLayout layout, KvPodTemplate? latest, CancellationToken cancellationToken)
    {
        if (layout.WithTemplate(latest?.Spec) is not { } before)
            return true;
        KubernetesException? error = await DryRunAsync(before, cancellationToken);
        return error is not { IsInvalid: true } || ApiRefusal.IsNotAllowed(error);
    }

    /// <summary>Creates a member's pod with the given settings in a dry run. Returns the API server's error, or null if
    /// the API server would accept the pod.</summary>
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
