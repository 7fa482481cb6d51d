using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Switches a stopped cluster to a volume with restored data. While the new member starts, the KvCluster's
/// status still describes the old cluster, so ending the recovery is enough to bring the old members back. Only once
/// the new member serves are the old volumes fenced, and the cluster ID and the members in the status replaced.
/// </summary>
internal static class SwitchRules
{
    /// <summary>The factor by which the restore's deadline grows while the new member's pod shows no problem, because
    /// the member may still be loading its data.</summary>
    private const int LoadingFactor = 4;

    /// <summary>Takes the next step in starting a restored cluster's first member on the volume with the restored data,
    /// and advances the restore once that member serves. Until then the old cluster is intact, so the restore can be
    /// withdrawn or can time out.</summary>
    public static ClusterAction Seed(PlanContext context, RecoveryRecord recovery)
    {
        ObservedPod? pod = context.Observed.Pods.FirstOrDefault(each => each.Member == recovery.Member);

        // The successor's status is known only while the new member serves as the only member of its cluster.
        ObservedMemberStatus? serving = pod is { IsTerminating: false } ? context.Observed.Successor : null;

        // The restore can no longer be withdrawn once the new member has accepted writes, because a withdrawal would
        // lose those writes. Clients that bypass the Service can write to the new member already.
        bool hasWrites = recovery.NewRevision > 0 && serving?.Revision > recovery.NewRevision;
        if (!hasWrites && RecoveryRules.Withdraw(context, recovery) is { } withdrawal)
            return withdrawal;
        if (serving is not null)
        {
            return new ClusterAction.AdvanceRecovery(RecoveryStep.Clearing, $"{recovery.Member} has the restored data.")
            {
                NewClusterId = serving.ClusterId,
            };
        }

        // A member that reports progress has no deadline, and one that merely shows no problem gets a longer one.
        string? problem = ProblemOfNewMember(context, pod);
        int factor = pod is not null && problem is null ? LoadingFactor : 1;
        string cause = $"{recovery.Member} does not serve the restored data{(problem is null ? "" : $": {problem}")}.";
        bool isAdvancing = problem is null && pod is { IsAdvancing: true, Crashes: 0 };
        TimeSpan deadline = isAdvancing
            ? TimeSpan.MaxValue
            : (context.Desired.Times.SwitchDeadline * factor) + TimeToDetach(context, recovery, pod);
        string progress = pod is { IsAdvancing: true, ProblemText: [_, ..] text } ? $" ({text})" : "";
        if ((GiveUp(context, recovery, deadline, cause) ?? Start(context, recovery, pod)) is { } step)
            return step;
        return problem is null
            ? context.Wait($"{recovery.Member} to serve the restored data{progress}")
            : new ClusterAction.Blocked(BlockReason.RestoreFailed, cause);
    }

    /// <summary>Completes a restore once the new member, which runs on the volume with the restored data, has answered
    /// as a working cluster. Each call returns the next step: marking an old member's volume as out of use, marking the
    /// restored volume as in use, and finally recording the new member as the cluster's only member.</summary>
    public static ClusterAction Clear(PlanContext context, RecoveryRecord recovery)
    {
        if (RecoveryRules.FenceVolume(context, recovery, member => member != recovery.Member) is { } fencing)
            return fencing;
        if (RestoreChecks.VolumeOf(context, recovery) is { IsRetained: true } volume)
        {
            return new ClusterAction.UseVolume(
                volume.Member, volume.Uid, recovery.NewClusterId, "It has the restored data.");
        }

        string why = $"The cluster was restored from {recovery.DescribeSource()}.";
        return new ClusterAction.AdvanceRecovery(RecoveryStep.Ending, why)
        {
            Successor = new MemberRecord(recovery.Member, context.Desired.SerialOf(recovery.Member))
            {
                Phase = MemberPhase.Ready,
                IsSeed = true,
                Served = context.Observed.Pods.FirstOrDefault(pod => pod.Member == recovery.Member)?.Template ??
                    context.Rollout.NextFor(recovery.Member)?.Hash ?? "",
                Since = context.Now,
                Reason = why,
            },
        };
    }

    /// <summary>Aborts a restore whose volume is gone, or that has kept a working cluster down beyond the deadline.
    /// Returns null if the restore may go on. The deadline does not apply if the cluster had no quorum, because that
    /// cluster was unavailable anyway.</summary>
    /// <param name="deadline">How long the restore may take, counted from its start.</param>
    /// <param name="cause">The sentence for the status that explains a missed deadline.</param>
    public static ClusterAction? GiveUp(PlanContext context, RecoveryRecord recovery, TimeSpan deadline, string cause)
    {
        if (RestoreChecks.VolumeOf(context, recovery) is null)
        {
            string gone = $"The volume of {recovery.Member}, which has the restored data, is gone.";

            // A standby has no old cluster to return to. It stops its pods and begins to replay again.
            if (context is { HasFormed: false, Desired.IsStandby: true })
            {
                ObservedPod? remaining =
                    context.Observed.Pods.FirstOrDefault(pod => pod is { IsOurs: true, IsTerminating: false });
                return remaining is not null
                    ? RecoveryRules.DeletePod(remaining, gone)
                    : new ClusterAction.EndRecovery($"{gone} The standby starts over.");
            }

            return context.HasFormed
                ? End(gone)
                : new ClusterAction.Blocked(BlockReason.RestoreFailed, $"{gone} Create another KvRestore.");
        }

        bool hadQuorum = context.HasFormed && RecoveryRules.RestoreOf(context, recovery) is { QuorumLostSince: null };
        bool isLate = context.Now - recovery.StartedAt >= deadline;
        return hadQuorum && isLate ? End(cause) : null;

        static ClusterAction End(string why) => new ClusterAction.EndRecovery($"{why} The cluster keeps its old data.");
    }

    /// <summary>Returns the time that the pod has spent on detaching an old volume, which means giving its data a new
    /// cluster identity. That time is added to the restore's deadline, because detaching reads the whole database. The
    /// init container that detaches cannot report progress and may hang, so it gets at most one second for each MiB of
    /// the volume.</summary>
    private static TimeSpan TimeToDetach(PlanContext context, RecoveryRecord recovery, ObservedPod? pod)
    {
        if (pod is not { DetachedAt: { } end, NodeDownSince: null, IsTerminating: false })
            return TimeSpan.Zero;
        long mebibytes = (RestoreChecks.VolumeOf(context, recovery)?.CapacityBytes ?? 0) >> 20;
        return TimeSpan.FromSeconds(Math.Clamp((end - recovery.StartedAt).TotalSeconds, 0, mebibytes));
    }

    /// <summary>Returns why a restored cluster's first member does not serve, as a clause for a status message: either
    /// it denies the operator access, or its pod has a problem. Returns null if no problem is known.</summary>
    private static string? ProblemOfNewMember(PlanContext context, ObservedPod? pod)
    {
        if (context.Observed.SuccessorDenial is { } denial)
            return $"it denies the operator access: {denial}";
        return pod is { Problem: not PodProblem.None } ? pod.ProblemText : null;
    }

    /// <summary>Creates the pod on the restored volume, or deletes a pod that will not serve. Returns null if the
    /// present pod is to be waited for.</summary>
    private static ClusterAction? Start(PlanContext context, RecoveryRecord recovery, ObservedPod? pod)
    {
        if (pod is null)
            return new ClusterAction.CreatePod(recovery.Member, PodStart.Succeed, "", "It has the restored data.");

        // A pod that is ready, makes progress, or runs without a problem on settings that have worked before is kept
        // even if a new pod would get other settings. A rollout window may open or close during the restore, and that
        // is no reason to start again.
        bool isPromising = pod.ReadySince is not null || pod.IsAdvancing ||
            (pod.Problem == PodProblem.None && pod.Template == context.Rollout.Proven?.BuildsAs);
        bool mustBeRecreated = pod.IsFinished || (!isPromising && pod.Template != context.Rollout.HashFor(pod.Member));
        return pod is { IsOurs: true, IsTerminating: false } && mustBeRecreated
            ? RecoveryRules.DeletePod(pod, "The pod has stopped, or its settings are outdated.")
            : null;
    }
}
