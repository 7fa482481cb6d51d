using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Objects;
using Kv.Operator.Observing;
using Kv.Operator.Planning;
using Kv.Operator.Planning.Rules;
using Kv.Operator.Reconciling;
using Kv.Operator.Restores;
using Kv.Operator.Snapshots;
using Kv.Operator.ToolPods;
using Kv.Operator.Volumes;

namespace Kv.Operator.Sites;

/// <summary>Finds the facts for <see cref="StandbyVolumeRules"/>, and deletes the volumes that they give up.</summary>
internal sealed class StandbyMover(IKubernetesClient client, ISnapshotEvents events, TimeProvider clock)
{
    private const string EventReason = "MoveStandby";

    /// <param name="standby">Null if no pod has answered.</param>
    public async Task<VolumeStep> DecideAsync(
        ClusterLayout layout, PlanContext view, ReportingStandby? standby, CancellationToken token)
    {
        if (StandbyRules.VolumesOf(view).ToArray() is not [var present, .. var earlier])
            return VolumeStep.Keep;

        DateTimeOffset limit = view.Now - view.Desired.Times.NodeTimeout;
        V1Condition? following = StatusWriter.ConditionOf(layout.Cluster, Promotions.Following);
        bool isLongSilent = standby is null && following?.Status == "False" &&
            following.LastTransitionTime <= limit.UtcDateTime;
        DateTimeOffset? downSince = isLongSilent ? await DownSinceAsync(layout, present, token) : null;

        bool isEmpty = standby is null ? present.CapacityBytes == 0 : standby.Data.Revision is null;
        bool mayReturn = isEmpty && earlier.Length > 0;
        DateTimeOffset? previousDownSince = mayReturn ? await DownSinceAsync(layout, earlier[0], token) : null;
        return StandbyVolumeRules.Decide(new StandbyVolumes(earlier.Length)
        {
            IsNodeGone = downSince <= limit,
            IsKnownEmpty = isEmpty,
            IsFollowing = standby?.Data.IsFollowing == true,
            IsPreviousBack = mayReturn && previousDownSince is null,
        });
    }

    public async Task TakeAsync(VolumeStep step, ClusterLayout layout, PlanContext view, CancellationToken token)
    {
        ObservedVolume[] volumes = [.. StandbyRules.VolumesOf(view)];
        if (step == VolumeStep.Add)
        {
            await new StandbyKeeper(client, clock).CreateVolumeAsync(layout, view, token);
            string text = $"The node with the volume of {volumes[0].Member} is down. The standby starts over on a " +
                "new volume, and keeps the old one until it has caught up.";
            events.Publish(layout.Cluster, isWarning: true, EventReason, text);
        }
        else if (step == VolumeStep.Return)
        {
            await DeleteAsync(layout, volumes[0], "It is empty, and the node of the earlier one is back.", token);
        }
        else if (step == VolumeStep.DropEarlier)
        {
            foreach (ObservedVolume earlier in volumes[1..])
                await DeleteAsync(layout, earlier, "The standby has caught up on a new one.", token);
        }
    }

    private async Task DeleteAsync(ClusterLayout layout, ObservedVolume volume, string why, CancellationToken token)
    {
        string name = ClusterLayout.VolumeNameOf(volume.Member);
        await client.DeleteAsync<V1PersistentVolumeClaim>(
            name, layout.Namespace, ClusterExecutor.Exactly(volume.Uid, volume.Version), token);
        await new LogClaims(client).DeleteAsync(layout, volume.Member, token);
        events.Publish(layout.Cluster, isWarning: false, EventReason, $"Deleting the volume {name}. {why}");
    }

    /// <summary>A volume is out of reach if a pod on a dead node holds it, or if it is on that node's own disk.
    /// </summary>
    /// <returns>Null if a pod could use it, or if that is not known.</returns>
    private async Task<DateTimeOffset?> DownSinceAsync(
        ClusterLayout layout, ObservedVolume volume, CancellationToken token)
    {
        string name = ClusterLayout.VolumeNameOf(volume.Member);
        V1Pod[] pods = await new ToolPodKeeper(client, clock).ListAsync(layout, StandbyPod.LabelOf(layout), token);
        foreach (V1Pod pod in pods.Where(each => StandbyPod.Uses(each, volume.Member)))
        {
            ObservedPod holder =
                ObservedStateReader.Read(pod, volume.Member, layout.Uid) with { Node = pod.Spec.NodeName ?? "" };
            holder = await new NodeHealth(client, clock).AddAsync(holder, pod, token);
            if (holder.NodeDownSince is { } since)
                return since;
        }

        V1PersistentVolumeClaim? claim = await client.GetAsync<V1PersistentVolumeClaim>(name, layout.Namespace, token);
        if (claim is null)
            return null;
        (bool? isStranded, DateTimeOffset? downSince) =
            await new StrandedVolumes(client, clock).FindAsync(claim, token);
        return isStranded == true || volume.IsLost ? DateTimeOffset.MinValue : downSince;
    }
}
