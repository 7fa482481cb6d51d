using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Volumes;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Acting;

/// <summary>Adjusts the rules that spread the members over nodes and zones for one pod, according to where its volume
/// is and which members are leaving. These adjustments are not part of the template hash, so they make no pod outdated.
/// </summary>
internal sealed class PodPlacer(IKubernetesClient client)
{
    /// <summary>The names of the CRDs whose presence shows that Karpenter or GKE Autopilot runs. Both add a node for a
    /// pod that finds none. The operator names no nodes in a pod's affinity there, because Karpenter ignores such a
    /// pod, and Autopilot restricts how a pod may select nodes.</summary>
    private static readonly string[] ProvisionerDefinitions =
        ["nodepools.karpenter.sh", "allowlistedworkloads.auto.gke.io", "allowlistedv2workloads.auto.gke.io"];

    /// <summary>Adjusts the scheduling rules of a pod before it is created. The rules that spread the members are first
    /// fitted to the pod's volumes and to the members that are leaving. Then the pod is kept out of the nodes and zones
    /// that the planner wants it to avoid. Where an autoscaler would not accept node names, an anti-affinity against
    /// the members on those nodes is used instead.</summary>
    /// <param name="avoided">The nodes and zones in which the pod must not run; null if there are none.</param>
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
        bool inspects = pod.GetAnnotation(Names.Inspects) is not null;
        bool mayLackAntiAffinity = inspects || !avoided.AreFull;

        // Naming the avoided nodes in the pod's affinity is preferred, because an anti-affinity does not keep a node
        // free while its member has no pod, and that matters if no node can be added. The operator may lack the
        // permission to read the CRDs that show whether an autoscaler adds nodes. In that case it names nodes only for
        // a pod that may lack the anti-affinity.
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

    /// <summary>Whether Karpenter or GKE Autopilot adds nodes to this Kubernetes cluster; null if the operator may not
    /// read the CRDs that would show it.</summary>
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

    /// <summary>Loosens a pod's required spread over nodes or zones where that rule would keep the pod from being
    /// scheduled for no gain. A joining member may share a place with members that are leaving. Any other member may
    /// run wherever its volumes are tied to. Does nothing if the spec requires no spread.</summary>
    private async Task FitAsync(
        V1Pod pod, ClusterLayout layout, Observation observation, CancellationToken cancellationToken)
    {
        SchedulingSpec? scheduling = layout.Spec.Scheduling;
        if (scheduling?.NodeSpread != SpreadRule.Required && scheduling?.ZoneSpread != SpreadRule.Required)
            return;

        // A joining member may take the node or zone of a member that is on its way out.
        if (observation.Observed.Record.Find(pod.Name()) is { Phase: MemberPhase.Joining })
        {
            Spread.Overlook(pod, layout, LeavingMembersOf(observation.Observed));
            return;
        }

        Spread.Overlook(pod, layout, []);
        foreach (V1PersistentVolumeClaim claim in observation.Volumes.Concat(observation.LogClaims))
        {
            bool isMounted = pod.Spec.Volumes.Any(each => each.PersistentVolumeClaim?.ClaimName == claim.Name());
            if (!isMounted || string.IsNullOrEmpty(claim.Spec.VolumeName))
                continue;

            // If a volume is tied to a zone or a node, a required spread could only keep the pod from its volume. A
            // volume that the operator cannot read is assumed to be tied.
            V1PersistentVolume? volume = await FindAsync(claim.Spec.VolumeName, cancellationToken);
            if (volume is null || volume.Spec.NodeAffinity is not null)
                Spread.Relax(pod, layout, isTiedToNode: StrandedVolumes.IsLocal(volume, claim));
        }
    }

    /// <summary>Returns the members that still have a pod although they are leaving or being replaced, followed by
    /// those that have a pod but are no longer in the KvCluster's status. A joining member may take their node or
    /// zone.</summary>
    private static string[] LeavingMembersOf(ObservedCluster observed)
    {
        ClusterRecord record = observed.Record;
        return
        [
            .. observed.Pods.Select(pod => pod.Member)
                .Where(name => record.Find(name) is null or { Phase: MemberPhase.Replacing or MemberPhase.Leaving })
                .OrderBy(name => record.Find(name) is null),
        ];
    }

    /// <summary>Reads a PersistentVolume. Returns null if it does not exist, or if the operator may not read
    /// it.</summary>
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
