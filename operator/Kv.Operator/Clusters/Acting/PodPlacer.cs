using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Volumes;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Acting;

/// <summary>Fits the spread rules of one pod to its volume and to the members that are leaving. None of this is part of
/// the template, so it makes no pod outdated.</summary>
internal sealed class PodPlacer(IKubernetesClient client)
{
    /// <summary>The CRDs that show Karpenter and GKE Autopilot. Both add a node for a pod that finds none. But
    /// Karpenter ignores a pod that names nodes, and Autopilot restricts how a pod may select them.</summary>
    private static readonly string[] ProvisionerDefinitions =
        ["nodepools.karpenter.sh", "allowlistedworkloads.auto.gke.io", "allowlistedv2workloads.auto.gke.io"];

    public async Task PlaceAsync(
        V1Pod pod,
        ClusterLayout layout,
        Observation observation,
        AvoidedPlaces? avoided,
        CancellationToken cancellationToken)
    {
        await FitAsync(pod, layout, observation, cancellationToken);
        if (avoided is null)
            return;

        // The planner asks to avoid nodes for three kinds of pod. A member that joins a cluster with a required node
        // spread already has an anti-affinity against the other members. The pod that inspects a replacement's volume,
        // and a member that moves off a crowded node, may lack such a rule.
        bool inspects = pod.GetAnnotation(Api.Names.Inspects) is not null;
        bool mayLackAntiAffinity = inspects || !avoided.AreFull;

        // Only a node's name keeps that node free while its member has no pod, which matters if no node can be added.
        // If the operator may not read CRDs, it names nodes only for a pod that may lack the anti-affinity.
        bool? areNodesAdded = avoided.Nodes.Length == 0 ? false : await HasProvisionerAsync(cancellationToken);
        bool namesNodes = areNodesAdded is { } added ? !added : mayLackAntiAffinity;
        if (namesNodes)
        {
            Spread.Avoid(pod, avoided);
            return;
        }

        Spread.Avoid(pod, avoided with { Nodes = "" });
        if (mayLackAntiAffinity)
        {
            string[] nodes = avoided.Nodes.Split(',');
            IEnumerable<ObservedPod> elsewhere = observation.Observed.Pods.Where(each => !nodes.Contains(each.Node));
            Spread.AvoidMembers(pod, layout, [pod.Name(), .. elsewhere.Select(each => each.Member)]);
        }
    }

    /// <returns>Null if the operator may not find out.</returns>
    private async Task<bool?> HasProvisionerAsync(CancellationToken token)
    {
        try
        {
            foreach (string name in ProvisionerDefinitions)
            {
                if (await client.GetAsync<V1CustomResourceDefinition>(name, cancellationToken: token) is not null)
                    return true;
            }

            return false;
        }
        catch (KubernetesException exception) when (exception.IsForbidden)
        {
            return null;
        }
    }

    private async Task FitAsync(
        V1Pod pod, ClusterLayout layout, Observation observation, CancellationToken cancellationToken)
    {
        if (layout.Spec.Scheduling is not ({ NodeSpread: Api.SpreadRule.Required } or
            { ZoneSpread: Api.SpreadRule.Required }))
        {
            return;
        }

        ClusterRecord record = observation.Observed.Record;
        if (record.Find(pod.Name()) is { Phase: MemberPhase.Joining })
        {
            Spread.Overlook(pod, layout, [.. observation.Observed.Pods.Select(each => each.Member)
                .Where(name => record.Find(name) is null or { Phase: MemberPhase.Replacing or MemberPhase.Leaving })
                .OrderBy(name => record.Find(name) is null)]);
            return;
        }

        Spread.Overlook(pod, layout, []);
        foreach (V1PersistentVolumeClaim claim in observation.Volumes.Concat(observation.LogClaims).Where(claim =>
            claim.Spec.VolumeName is { Length: > 0 } &&
            pod.Spec.Volumes.Any(volume => volume.PersistentVolumeClaim?.ClaimName == claim.Name())))
        {
            // A volume that cannot be read may be tied to its zone.
            V1PersistentVolume? volume = await FindAsync(claim.Spec.VolumeName, cancellationToken);
            if (volume is null || volume.Spec.NodeAffinity is not null)
                Spread.Relax(pod, layout, isTiedToNode: StrandedVolumes.IsLocal(volume, claim));
        }
    }

    private async Task<V1PersistentVolume?> FindAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            return await client.GetAsync<V1PersistentVolume>(name, cancellationToken: cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsForbidden)
        {
            return null;
        }
    }
}
