using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Turns copies of a cluster's volumes, such as those that a backup tool has restored, into a cluster of their
/// own.
///
/// Copies cannot simply be started. They hold the original's cluster ID and peer addresses. They were also taken at
/// different moments, so two older ones could outvote a newer one that has applied more. The copy with the most recent
/// log therefore becomes the first member of a new cluster. As in an election, a majority of the volumes guarantees
/// that this log has every committed entry. The other copies are retained.</summary>
/// <remarks>The planner starts this when a cluster that has yet to form finds claims whose <c>ClaimHome</c> does not
/// prove that their data was written here. It deletes member pods that run on copies, and runs one <c>InspectionPod</c>
/// per volume. That pod runs <c>kv-node data inspect</c>, and returns the cluster ID, the last log entry and the number
/// of voters in its termination message. If the data proves to be this cluster's own, the volumes are resumed
/// unchanged. Otherwise the most recent copy gets the annotation kvoperator.io/copy-of, the other copies are fenced,
/// and the inspection pods are deleted. The first member's pod then runs <c>kv-node data detach</c> in an init
/// container, which turns the data into a single-member cluster with a new ID and peer URL. The other members join it
/// with empty volumes. Results live in the pods and the choice on the claim, so a restarted operator continues where it
/// stopped, and an interrupted detach resumes when its container restarts. There is no timeout: if an inspection fails,
/// or the usable volumes are no majority, the cluster is blocked until the user decides, because a guess could lose
/// acknowledged writes.</remarks>
internal static class CopyRules
{
    /// <summary>Stops or adopts the pods that a backup tool has restored, discards a status that describes the original
    /// cluster, and cleans up after one copied volume has been chosen. Returns null if none of that is
    /// needed.</summary>
    public static ClusterAction? Prepare(PlanContext context)
    {
        if (StopPodsOnCopies(context) is { } stop)
            return stop;
        if (AwaitRestore(context) is { } wait)
            return wait;
        if (ForgetOriginal(context) is { } forget)
            return forget;
        if (RetainOtherCopies(context) is { } retain)
            return retain;
        return EndInspections(context) ?? AdoptPod(context);
    }

    /// <summary>Inspects each possibly copied volume with a pod, and then chooses the volume with the most recent log
    /// as the start of a new cluster. If the inspections show that the data was written by this very cluster, the
    /// volumes are resumed instead.</summary>
    /// <param name="volumes">The usable volumes of one cluster. At least one of them is a copy, or may be a
    /// copy.</param>
    public static ClusterAction Choose(PlanContext context, ObservedVolume[] volumes)
    {
        ClusterAction? inspectionStep = volumes.Select(volume => StartInspection(context, volume))
            .FirstOrDefault(action => action is not null);
        if (inspectionStep is not null)
            return inspectionStep;

        bool mayBeOwnData = volumes.All(volume => volume.Origin != VolumeOrigin.Copy);
        var found = new List<(ObservedVolume Volume, VolumeContents Contents)>();
        foreach (ObservedVolume volume in volumes)
        {
            ObservedPod pod = PodOf(context, volume)!;
            if (pod.Inspection!.Failure is { } failure)
                return ReportFailure(context, volume, failure, mayBeOwnData);
            if (pod.Inspection.Contents is not { } contents)
            {
                string problem = pod.ProblemText.Length > 0
                    ? $" ({pod.ProblemText.TrimEnd('.')}; to go on without it, delete the claim data-{pod.Member})"
                    : "";
                return context.Wait($"pod {pod.Member} to inspect its restored volume{problem}");
            }

            found.Add((volume, contents));
        }

        var usable = found.Where(each => each.Contents.Problem is null).ToList();
        if (usable.Count > 0 && mayBeOwnData && usable.All(each => each.Contents.HasOwnAddress))
            return new ClusterAction.ResumeVolume(volumes[0].Member, volumes[0].Uid, "Its data was written here.");
        if (FindProblem(context, found) is { } problemOfCopies)
            return new ClusterAction.Blocked(BlockReason.ResumeUncertain, problemOfCopies);

        ObservedVolume newest = usable.MaxBy(each => (each.Contents.Term, each.Contents.Index)).Volume;
        return new ClusterAction.TakeCopy(
            newest.Member,
            newest.Uid,
            newest.MarkedFor,
            $"It is the most recent of {usable.Count} copied volumes. It becomes a new cluster with its own ID.")
        {
            Revision = usable.Max(each => each.Contents.Revision),
            EndsAdoption = context.Desired.Adopts,
        };
    }

    /// <summary>Returns a message that says why none of the copied volumes can safely start a new cluster, or null if
    /// the volume with the most recent log may be used.</summary>
    /// <param name="found">Each volume, with what its inspection pod has read from it.</param>
    private static string? FindProblem(
        PlanContext context, List<(ObservedVolume Volume, VolumeContents Contents)> found)
    {
        VolumeContents[] usable = [.. found.Select(each => each.Contents).Where(each => each.Problem is null)];
        string problems = string.Concat(found.Where(each => each.Contents.Problem is not null).Select(each =>
            $" The volume of {each.Volume.Member} is unusable: {each.Contents.Problem!.TrimEnd('.')}."));
        if (usable.Length == 0)
        {
            return $"No restored volume has usable data.{problems} Restore the claims again, or set " +
                $"{ResumeRules.Field} to None to start without them.";
        }

        if (usable.Any(each => each.ClusterId != usable[0].ClusterId))
        {
            IEnumerable<string> ids = found.Where(each => each.Contents.Problem is null)
                .Select(each => $"{each.Volume.Member} has {each.Contents.ClusterId}");
            return $"The restored volumes hold different clusters: {string.Join(", ", ids)}. Delete the claims of " +
                "all clusters but one.";
        }

        // The volumes have every committed write only if they are a majority of the voters that the most recent log
        // lists. That check is waived if the operator has already chosen the single volume in an earlier pass (CopyOf
        // is set), or if the user has asked for these volumes.
        int voters = usable.MaxBy(each => (each.Term, each.Index))!.Voters;
        bool wasChosen = found is [{ Volume.CopyOf: not 0 }];
        int restored = usable.Count(each => !each.IsLearner);
        return new Quorum(voters, restored).Holds || wasChosen || HasUserChosen(context)
            ? null
            : $"Only {restored} of {voters} members' volumes were restored with usable data, so the latest " +
                $"writes may be missing.{problems} Restore more of them, or set {ResumeRules.Field} to Copy to " +
                "start from the most recent one.";
    }

    /// <summary>Whether the user has said in spec.storage.resumeFrom that the cluster is to start from the existing
    /// volumes, and has thereby accepted that the latest writes may be missing.</summary>
    private static bool HasUserChosen(PlanContext context) =>
        context.Desired.ResumeFrom != 0 || context.Desired.TakesCopies;

    /// <summary>Reports that a pod has failed to inspect a restored volume. An image without <c>data inspect</c> can
    /// still resume the volumes, if the user confirms with resumeFrom that they belong to this cluster.</summary>
    /// <param name="mayBeOwnData">Whether none of the volumes is known to be a copy.</param>
    private static ClusterAction ReportFailure(
        PlanContext context, ObservedVolume volume, string failure, bool mayBeOwnData)
    {
        if (mayBeOwnData && context.Desired.ResumeFrom != 0)
            return new ClusterAction.ResumeVolume(volume.Member, volume.Uid, $"{ResumeRules.Field} names its cluster.");
        string choice = mayBeOwnData
            ? $" If the volumes were written under this name and namespace, you can instead set {ResumeRules.Field} " +
                $"to \"{volume.MarkedFor:x}\"."
            : "";
        return new ClusterAction.Blocked(
            BlockReason.ResumeUncertain,
            $"Pod {volume.Member} cannot inspect its restored volume ({failure.TrimEnd('.')}). Its image must have " +
            $"the command kv-node data inspect. If the volume is at fault, delete the claim data-{volume.Member} to " +
            $"go on without it.{choice}");
    }

    /// <summary>Creates the pod that reads the cluster ID and the last log entry from a possibly copied volume, after
    /// deleting any other pod of that name. Returns null if the right inspection pod exists already.</summary>
    private static ClusterAction? StartInspection(PlanContext context, ObservedVolume volume)
    {
        if (PodOf(context, volume) is not { } pod)
            return new ClusterAction.InspectVolume(volume.Member, volume.Uid, "It may be a restored copy.");
        if (pod is { IsOurs: false, IsLeftOver: false })
            return FormationRules.RefuseForeignPod(pod);
        return IsCurrentInspection(context, pod, volume)
            ? null
            : Stop(context, pod, "Its volume must be inspected first.");
    }

    /// <summary>Whether the pod inspects this very volume, and either has its result or is still working with the
    /// current pod template.</summary>
    private static bool IsCurrentInspection(PlanContext context, ObservedPod pod, ObservedVolume volume)
    {
        if (pod is not { IsOurs: true, IsTerminating: false, Inspection: { } inspection })
            return false;
        if (inspection.ClaimUid != volume.Uid)
            return false;
        if (inspection.Contents is not null)
            return true;
        return pod.Template == context.Rollout.HashFor(pod.Member) && !pod.IsFinished;
    }

    /// <summary>Waits while a backup tool is still filling a volume, unless the cluster already has a quorum or data.
    /// Velero's file system backup fills a volume through its restored pod, so the operator must not delete that pod
    /// yet. Returns null if there is nothing to wait for.</summary>
    private static ClusterAction.Wait? AwaitRestore(PlanContext context)
    {
        ObservedPod? pod =
            context.Observed.Pods.FirstOrDefault(each => each is { IsBeingRestored: true, IsTerminating: false });
        if (pod is null || context.Quorum.Holds || context.Members.Any(member => member.HasData))
            return null;
        return context.Wait(
            $"the backup tool to restore the volume of {pod.Member} (if that has failed, delete the pod and its " +
            "claim)");
    }

    /// <summary>Deletes a member's pod that runs on a copy of another member's volume, for example after a backup tool
    /// has restored both. Such a pod would act with the identity of the original member. Pods that only inspect the
    /// volume, that a backup tool still fills, or that have another owner are left alone. Returns null if no pod must
    /// be deleted.</summary>
    private static ClusterAction.DeletePod? StopPodsOnCopies(PlanContext context)
    {
        ObservedPod? running = context.Observed.Volumes
            .Where(volume => volume.Origin == VolumeOrigin.Copy)
            .Select(volume => PodOf(context, volume))
            .FirstOrDefault(pod => pod is { IsTerminating: false, IsBeingRestored: false, Inspection: null } and
                ({ IsOurs: true } or { IsLeftOver: true }));
        if (running is null)
            return null;
        return new ClusterAction.DeletePod(
            running.Member, running.Uid, running.Version, "Its volume is a copy with the identity of another member.");
    }

    /// <summary>Discards a status that describes the cluster from which the volumes were copied, and not the copies.
    /// That is the case if a backup tool has restored the status, or if all volumes in the status were lost or replaced
    /// by restored copies. Returns null if the status still fits.</summary>
    private static ClusterAction? ForgetOriginal(PlanContext context)
    {
        // MarkedFor is the cluster ID in the claim's annotation. So this asks whether the member's claim has the data
        // of the cluster in the status, but was copied or comes from an earlier KvCluster of this name.
        bool HasRestoredClaim(MemberContext member) =>
            member.Volume is { IsStale: false, IsTerminating: false } volume &&
            (volume.IsLeftOver || volume.Origin == VolumeOrigin.Copy) &&
            volume.MarkedFor == context.Observed.Record.ClusterId;
        bool hasOwnData = context.Observed.Volumes.Any(volume =>
            volume is { IsOurs: true, IsRetained: false, IsLost: false, Origin: VolumeOrigin.Here, MarkedFor: not 0 });

        // The member list is null if no member reaches a quorum. A status is never discarded while a member does, or
        // while a recovery is in progress.
        bool describesOriginal = context is { HasFormed: true, Observed: { Members: null, Record.Recovery: null } } &&
            !hasOwnData && context.Members.Any(HasRestoredClaim);
        if (!describesOriginal)
            return null;

        // Lost claims are fenced before the status is discarded. Otherwise the original cluster's ID would be read back
        // from those claims into the new status.
        const string Why = "All volumes in the status were lost or replaced by restored ones.";
        return context.Observed.Volumes.FirstOrDefault(volume =>
            volume is { IsOurs: true, IsRetained: false, IsLost: true, IsTerminating: false }) is { } lost
            ? new ClusterAction.FenceVolume(lost.Member, lost.Uid, Recovery: 0, Why)
            : new ClusterAction.ForgetCluster(Why);
    }

    /// <summary>Once one copied volume has been chosen as the start of a new cluster, fences the next of the other
    /// copies. Returns null if no copy has been chosen, or if no other copy is left to fence.</summary>
    private static ClusterAction.FenceVolume? RetainOtherCopies(PlanContext context)
    {
        if (context.Observed.Volumes.FirstOrDefault(volume => volume.IsChosenCopy) is not { } chosen)
            return null;

        // MarkedFor is the ID of the cluster whose data a volume holds, and CopyOf is the ID of the cluster from which
        // the chosen volume was copied. If the user has asked to treat all claims as copies, the IDs need not match.
        ObservedVolume? other = context.Observed.Volumes.FirstOrDefault(volume =>
            volume is { IsLeftOver: true, IsStale: false, IsTerminating: false } &&
            (volume.MarkedFor == chosen.CopyOf || context.Desired.TakesCopies) &&
            context.Desired.SerialOf(volume.Member) >= 0);
        return other is null
            ? null
            : new ClusterAction.FenceVolume(
                other.Member, other.Uid, Recovery: 0, $"The new cluster starts from the volume of {chosen.Member}.");
    }

    /// <summary>Deletes the temporary pods that have inspected the volumes, once it is decided from which volume the
    /// cluster starts. An inspection pod has its member's name, so it must be gone before the member's own pod can be
    /// created. Returns null if nothing is decided yet, or if there is no pod to delete or wait for.</summary>
    private static ClusterAction? EndInspections(PlanContext context)
    {
        bool isStartChosen = context.Members.Count > 0 ||
            context.Observed.Volumes.Any(volume => volume is { IsOurs: true, IsRetained: false });

        // An inspection pod stays if it is testing whether the replacement of a failed member can be scheduled, or
        // if a recovery needs its result.
        ObservedPod? pod = context.Observed.Pods
            .Where(pod => pod.Inspection is not null && !VacancyRules.Reserves(context, pod))
            .Where(pod => !SurvivorInspectionRules.Holds(context, pod))
            .OrderBy(pod => pod.IsTerminating).FirstOrDefault();
        if (!isStartChosen || pod is null)
            return null;

        // A terminating inspection pod is not waited for once the cluster has formed, because a pod on a dead node
        // never ends, and would keep the cluster from being maintained.
        if (pod.IsTerminating && context.HasFormed)
            return null;
        return Stop(context, pod, "The inspection is over.");
    }

    /// <summary>Handles a member's pod that a backup tool has restored, or that an earlier KvCluster of this name has
    /// left. If the member's volume has this cluster's data, the pod is adopted, and keeps serving until a rolling
    /// restart replaces it. Otherwise the pod is deleted. Returns null if there is no such pod.</summary>
    private static ClusterAction? AdoptPod(PlanContext context)
    {
        if (context.Members.FirstOrDefault(member => member.Pod is { IsLeftOver: true }) is not { Pod: { } pod } member)
            return null;
        return member.HasData && context.HasFormed && !pod.IsTerminating
            ? new ClusterAction.AdoptPod(pod.Member, pod.Uid, "It was restored with its volume.")
            : Stop(context, pod, "It belongs to an earlier cluster of this name.");
    }

    /// <summary>Deletes the pod, or waits for it to end if it is already terminating.</summary>
    private static ClusterAction Stop(PlanContext context, ObservedPod pod, string why) => pod.IsTerminating
        ? context.Wait($"pod {pod.Member} to terminate")
        : new ClusterAction.DeletePod(pod.Member, pod.Uid, pod.Version, why);

    private static ObservedPod? PodOf(PlanContext context, ObservedVolume volume) =>
        context.Observed.Pods.FirstOrDefault(pod => pod.Member == volume.Member);
}
