using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Nodes;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Volumes;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Observing;

/// <summary>Converts a cluster's pods and claims to the planner's model, and adds what related objects tell about them,
/// such as their nodes, their volumes and the kubelet's events.</summary>
internal sealed class ObjectInspector(IKubernetesClient client, NodeZones zones, TimeProvider clock)
{
    /// <summary>Converts a cluster's pods and data claims to the planner's model. For a pod that does not run, this
    /// method also looks for the cause in related objects, so that the status can name that cause.</summary>
    /// <param name="starts">Explains from a pod's events why the kubelet has not started that pod.</param>
    public async Task<(ObservedPod[] Pods, ObservedVolume[] Volumes)> InspectAsync(
        ClusterLayout layout, DesiredCluster desired, FoundObjects found, StartDelays starts, CancellationToken token)
    {
        var pods = new List<ObservedPod>();
        var strandedMembers = new HashSet<string>();
        foreach (V1Pod pod in found.Pods)
        {
            V1PersistentVolumeClaim? claim =
                found.DataClaims.FirstOrDefault(each => each.Name() == ClusterLayout.VolumeNameOf(pod.Name()));
            ObservedPod observed = await ReadPodAsync(pod, layout, token);

            // Three possible causes are checked: a missing storage class, a warning from the kubelet, and a deleted
            // Secret, ConfigMap, claim or image that only the pod's outdated settings name.
            observed = await UnboundVolumes.ExplainAsync(observed, claim, client, token);
            observed = await starts.ExplainAsync(observed, pod, client, clock.GetUtcNow(), token);
            observed = DroppedObjects.Explain(observed, pod, layout, desired);

            // A pod that finds no node may be kept away by the spread of the members, or be tied to its volume's node.
            observed = SpreadProblems.Explain(observed, pod, desired);
            observed = await new StrandedVolumes(client, clock)
                .ExplainAsync(observed, claim, desired.Times.NodeTimeout, token);

            // A member is stranded if its volume was on the disk of a node that no longer exists.
            (observed, bool isStranded) = await AddNodeStateAsync(observed, pod, claim, token);
            pods.Add(observed);
            if (isStranded)
                strandedMembers.Add(observed.Member);
        }

        var volumes = new List<ObservedVolume>();
        foreach (V1PersistentVolumeClaim claim in found.DataClaims)
            volumes.Add(await ReadVolumeAsync(claim, layout, found, strandedMembers, token));
        return ([.. pods], [.. volumes]);
    }

    /// <summary>Converts a pod to the planner's model, with its node, its zone, and whether a backup tool such as
    /// Velero has restored it.</summary>
    private async Task<ObservedPod> ReadPodAsync(V1Pod pod, ClusterLayout layout, CancellationToken token)
    {
        ObservedPod observed = ObservedStateReader.Read(pod, pod.Name(), layout.Uid) with
        {
            Node = pod.Spec.NodeName ?? "",
            Zone = await zones.OfAsync(pod, token),
        };
        observed = RestoredObjectReader.Add(observed, pod, layout);

        // The template hash identifies a pod's settings, and the operator replaces a pod whose hash is outdated. That
        // hash does not cover the flags that restrict which certificates a member accepts from peers. So if the
        // operator is to roll those flags out, a pod that lacks them is given a hash that is always outdated. A pod
        // that only inspects a volume runs no member, and needs no such flags.
        bool isMemberPod = observed.Inspection is null;
        bool admitsAnyPeer = isMemberPod && PeerAdmission.IsRolledOut(layout) && PeerAdmission.IsMissingIn(layout, pod);
        return admitsAnyPeer ? observed with { Template = $"{observed.Template}-any-peer" } : observed;
    }

    /// <summary>Finds out whether the Kubernetes node of a member's pod, or the node that holds its local volume, is
    /// down or gone. The planner needs that to decide whether to wait for the member or to replace it.</summary>
    /// <returns>The pod with the state of its node, and whether the pod's volume is stranded, which means that no node
    /// can reach the volume any more.</returns>
    private async Task<(ObservedPod Pod, bool IsStranded)> AddNodeStateAsync(
        ObservedPod observed, V1Pod pod, V1PersistentVolumeClaim? claim, CancellationToken token)
    {
        (bool? isStranded, DateTimeOffset? downSince) =
            await new StrandedVolumes(client, clock).FindAsync(observed, pod, claim, token);
        observed = observed with { NodeDownSince = downSince };
        observed = await new NodeHealth(client, clock).AddAsync(observed, pod, token);
        if (isStranded is null)
        {
            string text = $"{observed.ProblemText} (the operator lacks permission to look up the volume's node)";
            observed = observed with { ProblemText = text };
        }

        return (observed, isStranded == true);
    }

    /// <summary>Reads a member's data claim. The volume also counts as lost if no node can reach it, or if the separate
    /// volume for the member's log is lost.</summary>
    private async Task<ObservedVolume> ReadVolumeAsync(
        V1PersistentVolumeClaim claim,
        ClusterLayout layout,
        FoundObjects found,
        HashSet<string> strandedMembers,
        CancellationToken token)
    {
        ObservedVolume volume = ObservedStateReader.Read(claim, layout);
        if (strandedMembers.Contains(volume.Member))
            return volume with { IsLost = true };

        // A retained claim is kept although no member uses it, so its log does not matter.
        if (volume is { IsOurs: true, IsRetained: true })
            return volume;

        bool isLogLost = await new LogClaims(client).IsLostAsync(layout, claim, found.LabelledClaims, token);
        return isLogLost ? volume with { IsLost = true } : volume;
    }
}
