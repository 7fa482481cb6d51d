using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Restores what is missing from a cluster's status, from the evidence of the claims, the pods and etcd's
/// member list.</summary>
public static class RebuildRules
{
    /// <summary>Rebuilds the cluster's record from the volumes and the member list if the status was lost, for example
    /// after a restore of Kubernetes' own etcd. This rule also deletes a pod that belongs to no known member. Returns
    /// null if there is nothing to rebuild.</summary>
    public static ClusterAction? RebuildStatus(PlanContext context)
    {
        // Claims that a deleted KvCluster of this name has left are taken over first, and then count as ours below.
        if (ResumeRules.Resume(context) is { } resuming)
            return resuming;

        ObservedVolume[] ours =
        [
            .. context.Observed.Volumes
                .Where(volume => volume is { IsOurs: true, IsRetained: false, IsTerminating: false }),
        ];

        // MarkedFor is the cluster ID that the operator has noted in a claim's annotation, or 0 if there is none.
        if (!context.HasFormed && ours.FirstOrDefault(volume => volume.MarkedFor != 0) is { } marked)
        {
            return new ClusterAction.RecordClusterId(
                marked.MarkedFor, $"Restored the cluster ID from the volume of {marked.Member}.");
        }

        // A claim whose name is not that of a member is ignored, and must not keep the steps below from running.
        ObservedVolume? unknown = ours.FirstOrDefault(volume =>
            context.Desired.SerialOf(volume.Member) >= 0 && context.Observed.Record.Find(volume.Member) is null);
        if (unknown is not null)
            return RecordMemberOf(context, unknown);

        ObservedPod? stray = context.Observed.Pods.FirstOrDefault(pod => IsStray(context, pod));
        return stray is null
            ? RecallFromMembers(context)
            : new ClusterAction.DeletePod(
                stray.Member, stray.Uid, stray.Version, "The pod belongs to no known member.");
    }

    /// <summary>Whether a pod of this cluster, or a pod that an earlier KvCluster of this name has left, belongs to no
    /// member in the status and may be deleted. A pod that is already terminating, or that a backup tool is still
    /// restoring, is left alone.</summary>
    private static bool IsStray(PlanContext context, ObservedPod pod)
    {
        if (pod.IsTerminating || pod.IsBeingRestored)
            return false;
        bool mayDelete = pod.IsOurs || pod.IsLeftOver;
        return mayDelete && context.Observed.Record.Find(pod.Member) is null;
    }

    /// <summary>Records a member that the operator has added to etcd's member list but that is missing from the status,
    /// because the MemberAdd request seemed to have failed. As a learner, that member would block other joins, so it
    /// must be promoted or removed. Returns null if there is no such member.</summary>
    private static ClusterAction.RebuildStatus? RecallFromMembers(PlanContext context)
    {
        MemberEntry? stray = (context.Observed.Members ?? []).FirstOrDefault(entry =>
            context.HasFormed && context.Desired.SerialOf(entry.Member) >= 0 &&
            context.Observed.Record.Find(entry.Member) is null);
        return stray is null
            ? null
            : new ClusterAction.RebuildStatus(
                stray.Member,
                context.Desired.SerialOf(stray.Member),
                MemberPhase.Joining,
                "It is in the member list but was missing from the status.");
    }

    /// <summary>Adds the member that a volume belongs to, and that the status lacks, to the status.</summary>
    private static ClusterAction RecordMemberOf(PlanContext context, ObservedVolume volume)
    {
        int serial = context.Desired.SerialOf(volume.Member);

        if (!context.HasFormed)
        {
            string why = volume.IsChosenCopy ? "It has the copied data." : "An unused volume already exists for it.";
            return new ClusterAction.Join(volume.Member, serial, IsSeed: true, why);
        }

        // A claim gets the cluster ID (MarkedFor) only once its member has data, so a member without it is still
        // joining.
        MemberPhase phase = volume.MarkedFor == 0 ? MemberPhase.Joining : MemberPhase.Ready;
        return new ClusterAction.RebuildStatus(
            volume.Member, serial, phase, "It has a volume but was missing from the status.");
    }
}
