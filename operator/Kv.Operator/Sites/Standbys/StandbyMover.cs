using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Restores;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Acting;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Nodes;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Clusters.Volumes;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Sites.Standbys;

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
        V1Condition? following = StatusWriter.ConditionOf(layout.Cluster, PromotionSteps.Following);
        bool isLongSilent = standby is null && following?.Status == "False" &&
            following.LastTransitionTime <= limit.UtcDateTime;
        DateTimeOffset? downSince = isLongSilent ? await DownSinceAsync(layout, present, token) : null;

        ObservedVolume? previous = earlier.FirstOrDefault();
        DateTimeOffset? previousDownSince = previous is null ? null : await DownSinceAsync(layout, previous, token);
        StandbyStatus? data = standby?.Data;
        return StandbyVolumeRules.Decide(new StandbyVolumes(earlier.Length)
        {
            IsNodeGone = downSince <= limit,
            IsKnownEmpty = data is null ? present.CapacityBytes == 0 : data.Revision is null,
            IsFollowing = data?.IsFollowing == true,
            Present = StandbyPosition.Of(data?.ClusterId, data?.Timeline, data?.Revision),
            Previous = StandbyPosition.Parse(previous?.StandbyNote),
            IsPreviousBack = previous is not null && previousDownSince is null,
        });
    }

    public Task TakeAsync(VolumeStep step, ClusterLayout layout, PlanContext view, CancellationToken token)
    {
        ObservedVolume[] volumes = [.. StandbyRules.VolumesOf(view)];
        return step switch
        {
            VolumeStep.Add => AddAsync(layout, view, volumes[0], token),
            VolumeStep.Return => DeleteAsync(layout, volumes[0], "The earlier one has more, and is back.", token),
            VolumeStep.DropPrevious => DeleteAsync(layout, volumes[1], "The new one has all that it had.", token),
            _ => Task.CompletedTask,
        };
    }

    /// <summary>What the status says about a volume must be gone before the next one exists. So the first pass only
    /// copies that to the claim, and its caller clears the status.</summary>
    private async Task AddAsync(ClusterLayout layout, PlanContext view, ObservedVolume old, CancellationToken token)
    {
        if (layout.Cluster.Status.Standby is { Revision: not null } known)
        {
            string note = StandbyPosition.Of(known.SourceId, known.Timeline, known.Revision)?.ToString() ?? "true";
            await client.ModifyAsync<V1PersistentVolumeClaim>(
                ClusterLayout.VolumeNameOf(old.Member),
                layout.Namespace,
                claim =>
                {
                    claim.SetAnnotation(Names.Standby, note);
                    return claim.Uid() == old.Uid;
                },
                token);
            return;
        }

        await new StandbyKeeper(client, clock).CreateVolumeAsync(layout, view, token);
        string until = StandbyPosition.Parse(old.StandbyNote) is null
            ? $"you delete the claim {ClusterLayout.VolumeNameOf(old.Member)}, because its content is not known"
            : "the new one has all that it had";
        string text = $"The node with the volume of {old.Member} is down. The standby starts over on a new volume, " +
            $"and keeps the old one until {until}.";
        events.Publish(layout.Cluster, isWarning: true, EventReason, text);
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
