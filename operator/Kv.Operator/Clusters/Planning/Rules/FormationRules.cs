using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Bootstraps a one-member cluster. All later members join as learners, because a static bootstrap of several
/// members could split and could not be changed halfway.</summary>
public static class FormationRules
{
    public static ClusterAction? AddFinalizer(PlanContext context) =>
        context.Observed.HasFinalizer || !context.Desired.NeedsFinalizer
            ? null
            : new ClusterAction.AddFinalizer("Adding the finalizer to the new cluster.");

    /// <summary>Another owner's objects are never taken over, overwritten or deleted.</summary>
    public static ClusterAction? RefuseForeignObjects(PlanContext context)
    {
        foreach (MemberContext member in context.Members)
        {
            if (ResumeRules.ResolveCollision(context, member) is { } resolution)
                return resolution;
            if (member.Volume is { IsOurs: false })
            {
                string choice = context.HasFormed ? "" : $" To start from its data, set {ResumeRules.Field} to Copy.";
                return new ClusterAction.Blocked(
                    BlockReason.ForeignObject,
                    $"The PersistentVolumeClaim for {member.Name} already exists and does not belong to this " +
                    $"cluster. Delete it if its data is not needed, or give the KvCluster another name.{choice}");
            }

            if (member.Pod is { IsOurs: false } pod)
                return RefuseForeignPod(pod);
        }

        return null;
    }

    internal static ClusterAction.Blocked RefuseForeignPod(ObservedPod pod) => new(
        BlockReason.ForeignObject,
        $"The Pod {pod.Member} already exists and does not belong to this cluster. Delete the Pod.");

    /// <summary>Rebuilds the record from the volumes if the status was lost, for example after a restore of Kubernetes'
    /// own etcd.</summary>
    public static ClusterAction? RebuildStatus(PlanContext context)
    {
        if (ResumeRules.Resume(context) is { } resuming)
            return resuming;

        ObservedVolume[] ours =
        [
            .. context.Observed.Volumes
                .Where(volume => volume is { IsOurs: true, IsRetained: false, IsTerminating: false }),
        ];
        if (!context.HasFormed && ours.FirstOrDefault(volume => volume.MarkedFor != 0) is { } marked)
        {
            return new ClusterAction.RecordClusterId(
                marked.MarkedFor, $"Restored the cluster ID from the volume of {marked.Member}.");
        }

        if (ours.FirstOrDefault(volume => context.Observed.Record.Find(volume.Member) is null) is { } unknown)
            return RebuildStatus(context, unknown);

        ObservedPod? stray = context.Observed.Pods.FirstOrDefault(pod =>
            pod is { IsTerminating: false, IsBeingRestored: false } and ({ IsOurs: true } or { IsLeftOver: true }) &&
            context.Observed.Record.Find(pod.Member) is null);
        return stray is null
            ? RecallFromMembers(context)
            : new ClusterAction.DeletePod(
                stray.Member, stray.Uid, stray.Version, "The pod belongs to no known member.");
    }

    /// <summary>Records a member that the operator added but has no record of, because the request seemed to have
    /// failed. As a learner it would block other joins, so it must be promoted or removed.</summary>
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

    public static ClusterAction? Bootstrap(PlanContext context)
    {
        if (context.HasFormed)
            return null;
        if (context.IsAdopting && !context.Observed.Volumes.Any(volume => volume.IsChosenCopy))
            return AdoptionRules.Begin(context);

        if (context.Members is not [{ } seed, ..])
        {
            bool hadAnother = context.Observed.Record.Recovery is null &&
                context.Observed.Volumes.Any(volume => volume is { IsOurs: true, IsRetained: true, MarkedFor: not 0 });
            if (hadAnother)
            {
                return new ClusterAction.Blocked(
                    BlockReason.DataLost,
                    "The status of this cluster is lost, and only retained PersistentVolumeClaims of former members " +
                    "remain. If a restore set them aside, return to them with a KvRestore from oldVolumes. Otherwise " +
                    "create a new KvCluster from a snapshot, or delete them to start an empty cluster.");
            }

            int serial = context.NextFreeSerial();
            return new ClusterAction.Join(
                context.Desired.MemberName(serial), serial, IsSeed: true, "It is the cluster's first member.");
        }

        bool isCopy = seed.Volume is { IsChosenCopy: true };
        if (!isCopy && seed.Pod is null && context.Observed.SnapshotProblem is { } problem)
            return new ClusterAction.Blocked(BlockReason.RestoreFailed, problem);
        if (seed.Volume is null)
            return new ClusterAction.CreateVolume(seed.Name, "This is the cluster's first member.");
        if (seed.Volume.IsTerminating)
            return ReattachRules.Unmount(context, seed);
        if (!isCopy && VolumeRules.CorrectClass(context, seed) is { } correction)
            return correction;
        if (seed.Pod is null)
        {
            return new ClusterAction.CreatePod(
                seed.Name, PodStart.FormCluster, "", "The first member forms the cluster.");
        }

        if ((VolumeRules.GrowFirst(context, seed) ?? ReattachRules.DeleteFailedPod(context)) is { } mending)
            return mending;

        if (seed.Pod.Problem == PodProblem.InitFailing)
        {
            string task = isCopy ? "detach its copied data" : "restore the snapshot";
            return new ClusterAction.Blocked(
                BlockReason.RestoreFailed,
                $"{seed.Name} cannot {task}: {seed.Pod.ProblemText}.{VolumeRules.SuffixOf(context, seed)}");
        }

        return seed.Answer is null || context.Observed.Members is null
            ? context.Wait($"{seed.Name} to form the cluster{seed.ProblemSuffix}")
            : Latch(seed, context.Observed.Members);
    }

    private static ClusterAction Latch(MemberContext seed, IReadOnlyList<MemberEntry> members)
    {
        bool isAlone = members.Count == 1 && members[0].Member == seed.Name;
        return isAlone
            ? new ClusterAction.RecordClusterId(seed.Answer!.ClusterId, $"{seed.Name} formed the cluster.")
            : new ClusterAction.Blocked(
                BlockReason.UnexpectedMembers,
                $"{seed.Name} should have formed a new cluster by itself, but reports an unexpected member list of " +
                $"size {members.Count}. Check whether its volume holds another cluster's data.");
    }

    private static ClusterAction? RebuildStatus(PlanContext context, ObservedVolume volume)
    {
        int serial = context.Desired.SerialOf(volume.Member);
        if (serial < 0)
            return null;

        if (!context.HasFormed)
        {
            string why = volume.IsChosenCopy ? "It has the copied data." : "An unused volume already exists for it.";
            return new ClusterAction.Join(volume.Member, serial, IsSeed: true, why);
        }

        MemberPhase phase = volume.MarkedFor == 0 ? MemberPhase.Joining : MemberPhase.Ready;
        return new ClusterAction.RebuildStatus(
            volume.Member, serial, phase, "It has a volume but was missing from the status.");
    }
}
