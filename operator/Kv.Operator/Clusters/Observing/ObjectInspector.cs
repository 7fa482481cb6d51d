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
            observed = await UnboundVolumes.ExplainAsync(observed, claim, client, token);
            observed = await starts.ExplainAsync(observed, pod, client, clock.GetUtcNow(), token);
            observed = DroppedObjects.Explain(observed, pod, layout, desired);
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

    private async Task<ObservedPod> ReadPodAsync(V1Pod pod, ClusterLayout layout, CancellationToken token)
    {
        ObservedPod observed = ObservedStateReader.Read(pod, pod.Name(), layout.Uid) with
        {
            Node = pod.Spec.NodeName ?? "",
            Zone = await zones.OfAsync(pod, token),
        };
        observed = RestoredObjectReader.Add(observed, pod, layout);

        // The flags that restrict which certificates a member accepts from peers are not part of the template hash. A
        // pod that lacks those flags gets a hash that matches no template, so that the rollout replaces the pod.
        bool isMemberPod = observed.Inspection is null;
        bool admitsAnyPeer = isMemberPod && PeerAdmission.IsRolledOut(layout) && PeerAdmission.IsMissingIn(layout, pod);
        return admitsAnyPeer ? observed with { Template = $"{observed.Template}-any-peer" } : observed;
    }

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
        if (volume is { IsOurs: true, IsRetained: true })
            return volume;

        bool isLogLost = await new LogClaims(client).IsLostAsync(layout, claim, found.LabelledClaims, token);
        return isLogLost ? volume with { IsLost = true } : volume;
    }
}
