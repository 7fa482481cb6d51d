using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Restores;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Nodes;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Clusters.Volumes;
using Kv.Operator.Resources.ApiCalls;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Sites.Standbys;

/// <summary>Moves a standby to a new volume when its node has died, or when a person sets its data aside. This
/// class collects the facts from which <see cref="StandbyVolumeRules"/> choose a step, and then creates or deletes a
/// volume as that step requires.</summary>
internal sealed class StandbyMover(IKubernetesClient client, ISnapshotEvents events, TimeProvider clock)
{
    private const string EventReason = "MoveStandby";

    /// <summary>Decides whether a standby needs a new volume because its node is down, or can delete one of its
    /// volumes. For that, the method finds out which volumes can be reached and how much of the log each has.</summary>
    /// <param name="standby">The standby's pod with its report; null if no pod has answered in this pass.</param>
    public async Task<VolumeStep> DecideAsync(
        ClusterLayout layout, PlanContext view, ReportingStandby? standby, CancellationToken token)
    {
        // The newest volume comes first, and is the volume that the standby uses.
        ObservedVolume[] volumes = [.. StandbyRules.VolumesOf(view)];
        if (volumes.Length == 0)
            return VolumeStep.Keep;
        ObservedVolume present = volumes[0];

        // The standby never returns to a volume that a person has set aside, or to one before it.
        ObservedVolume[] earlier = [.. volumes.Skip(1).TakeWhile(volume => !IsSetAside(layout, volume))];
        bool hasSetAside = earlier.Length < volumes.Length - 1;

        DateTimeOffset nodeTimeoutAgo = view.Now - view.Desired.Times.NodeTimeout;
        DateTime? notFollowingSince = StoredStandby.Read(layout.Cluster).NotFollowingSince;
        bool isLongSilent = standby is null && notFollowingSince <= nodeTimeoutAgo.UtcDateTime;
        DateTimeOffset? downSince = isLongSilent ? await DownSinceAsync(layout, present, token) : null;

        ObservedVolume? previous = earlier.FirstOrDefault();
        DateTimeOffset? previousDownSince = previous is null ? null : await DownSinceAsync(layout, previous, token);
        bool isPreviousBack = previous is not null && previousDownSince is null;

        // Without a report from the pod, only a volume that has no capacity yet is certain to be empty.
        StandbyStatus? report = standby?.Data;
        bool isKnownEmpty = report is null ? present.CapacityBytes == 0 : report.Revision is null;
        return StandbyVolumeRules.Decide(new StandbyVolumes(earlier.Length)
        {
            IsNodeGone = downSince <= nodeTimeoutAgo,
            IsGivenUp = !hasSetAside && IsGivenUp(layout, report),
            IsKnownEmpty = isKnownEmpty,
            IsFollowing = report?.IsFollowing == true,
            Present = StandbyPosition.Of(report?.ClusterId, report?.Timeline, report?.Revision),
            Previous = StandbyPosition.Parse(previous?.StandbyNote),
            IsPreviousBack = isPreviousBack,
        });
    }

    /// <summary>Carries out the change to a standby's volumes that <see cref="DecideAsync"/> has chosen: adds a new
    /// volume, deletes the newest to return to the one before it, or deletes the one before it.</summary>
    public Task TakeAsync(VolumeStep step, ClusterLayout layout, PlanContext view, CancellationToken token)
    {
        ObservedVolume[] volumes = [.. StandbyRules.VolumesOf(view)];
        return step switch
        {
            VolumeStep.Add => AddAsync(layout, view, volumes[0], token),
            VolumeStep.Return => DeleteAsync(
                layout, volumes[0], "The standby's earlier volume is available again, and has more data.", token),
            VolumeStep.DropPrevious => DeleteAsync(
                layout, volumes[1], "The standby's new volume has caught up with it.", token),
            _ => Task.CompletedTask,
        };
    }

    /// <summary>Whether a volume that the standby has left holds the data of the cluster that spec.standby.setAside
    /// names.</summary>
    private static bool IsSetAside(ClusterLayout layout, ObservedVolume volume) =>
        StandbyPosition.Parse(volume.StandbyNote) is { } position && position.Source == layout.Spec.Standby?.SetAside;

    /// <summary>Whether spec.standby.setAside names the cluster whose data the standby holds, and the archive that the
    /// spec names does not continue that data. A source that is only silent, or that has come back empty, does not
    /// count, because an outdated manifest must not take the data away just when a promotion needs it.</summary>
    private static bool IsGivenUp(ClusterLayout layout, StandbyStatus? report)
    {
        bool isNamed = report is { Revision: not null, ClusterId: { } held } && held == layout.Spec.Standby?.SetAside;
        if (!isNamed || report!.Fate?.Kind == FateKind.StartedEmpty)
            return false;
        return report.State is StandbyState.OtherCluster or StandbyState.SourceRestored or StandbyState.NoArchive;
    }

    /// <summary>Gives the standby a new volume, in two passes, because the status must stop describing the old volume
    /// before the new volume exists. The first pass only copies the old volume's position from the status to an
    /// annotation of its claim, and the caller then clears that position in the status. The second pass creates the new
    /// claim.</summary>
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
        if (IsSetAside(layout, old))
        {
            string kept = "The standby starts over on a new volume, because spec.standby.setAside names its source. " +
                $"The claim {ClusterLayout.VolumeNameOf(old.Member)} keeps the old data until you delete it.";
            events.Publish(layout.Cluster, isWarning: false, EventReason, kept);
            return;
        }

        string until = StandbyPosition.Parse(old.StandbyNote) is null
            ? $"you delete the claim {ClusterLayout.VolumeNameOf(old.Member)}, because its content is not known"
            : "the new volume has caught up with it";
        string text = $"The node with the volume of {old.Member} is down. The standby starts over on a new volume, " +
            $"and keeps the old one until {until}.";
        events.Publish(layout.Cluster, isWarning: true, EventReason, text);
    }

    /// <summary>Deletes the claims of a volume that the standby site no longer needs, and announces that in an event.
    /// The data claim is deleted only if it has not changed since it was read.</summary>
    /// <param name="why">The sentence that gives the reason in the event.</param>
    private async Task DeleteAsync(ClusterLayout layout, ObservedVolume volume, string why, CancellationToken token)
    {
        string name = ClusterLayout.VolumeNameOf(volume.Member);
        await client.DeleteAsync<V1PersistentVolumeClaim>(
            name, layout.Namespace, ExactDeletion.Of(volume.Uid, volume.Version), token);
        await new LogClaims(client).DeleteAsync(layout, volume.Member, token);
        events.Publish(layout.Cluster, isWarning: false, EventReason, $"Deleting the volume {name}. {why}");
    }

    /// <summary>Returns the time since which a volume has been out of reach. A volume is out of reach if a pod on a
    /// dead node holds it, or if the volume is on a dead node's own disk.</summary>
    /// <returns>Null if a pod could use the volume, or if that is not known. The earliest possible time if the volume
    /// is lost, or tied to a node that no longer exists, so that the caller does not wait for a timeout.</returns>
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
