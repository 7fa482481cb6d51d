using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Carries out the recovery that a confirmed KvRestore asks for. All members are stopped first. Then
/// <see cref="SurvivorRules"/> or <see cref="SwitchRules"/> start the new cluster. No volume is deleted. Each recovery
/// takes the next number, and the plan that a user confirms in a KvRestore is made for one number, so no such plan can
/// begin twice. <see cref="Backups.Restores.RestoreReconciler"/> describes the dry run and the confirmation that come
/// first.</summary>
public static class RecoveryRules
{
    /// <summary>How long a pod on a healthy node may take to terminate once a KvRestore has begun to stop the members.
    /// After this time, the status suggests that the pod's node may be down.</summary>
    private static readonly TimeSpan UsualStop = TimeSpan.FromMinutes(2);

    /// <summary>Begins the recovery that a confirmed KvRestore asks for, or takes the next step of the recovery in
    /// progress. Every recovery first stops all members (the step Fencing). It then either makes one surviving member
    /// the only member (Forcing and Restarting), or starts a new member on a volume with restored data (Seeding) and
    /// takes the old volumes out of use (Clearing). Returns null if no recovery is due or in progress.</summary>
    public static ClusterAction? Recover(PlanContext context)
    {
        if (Begin(context) is { } beginning)
            return beginning;
        return context.Observed.Record.Recovery switch
        {
            null => null,
            { Step: RecoveryStep.Ending } recovery => End(recovery),
            { RestoreUid: "" } => BlockWithoutRestore(),
            { Step: RecoveryStep.Fencing } recovery => Withdraw(context, recovery) ?? Stop(context, recovery),
            { Step: RecoveryStep.Forcing } recovery => SurvivorRules.Force(context, recovery),
            { Step: RecoveryStep.Restarting } recovery => SurvivorRules.Restart(context, recovery),
            { Step: RecoveryStep.Seeding } recovery => SwitchRules.Seed(context, recovery),
            var recovery => SwitchRules.Clear(context, recovery),
        };
    }

    /// <summary>Returns the KvRestore that started the recovery. Returns null if that KvRestore was withdrawn.
    /// </summary>
    internal static ObservedRestore? RestoreOf(PlanContext context, RecoveryRecord recovery) =>
        context.Observed.Restores.FirstOrDefault(each => each.Recovery.RestoreUid == recovery.RestoreUid);

    /// <summary>Cancels the replacement of the cluster's data if its KvRestore was withdrawn, or if it was meant for a
    /// lost quorum and the quorum is back. Returns null if the recovery must go on. A cluster without an ID always goes
    /// on, because there is no old cluster to return to, and an empty cluster would form.</summary>
    internal static ClusterAction? Withdraw(PlanContext context, RecoveryRecord recovery)
    {
        if (!context.HasFormed)
            return null;

        if (RestoreOf(context, recovery) is not { } restore)
            return new ClusterAction.EndRecovery("The recovery request was withdrawn before any data was changed.");
        return restore.NeedsQuorumLoss && context.Quorum.Holds
            ? new ClusterAction.EndRecovery("The recovery was cancelled because the cluster has quorum again.")
            : null;
    }

    /// <summary>Takes the old members out of use, one step at a time: deletes their remaining pods, marks their claims
    /// as fenced so that the claims are never reused, and then drops the members from the record. Returns null when all
    /// of that is done.</summary>
    /// <param name="isOther">Whether the member with this name is not part of the recovered cluster.</param>
    internal static ClusterAction? FenceOthers(PlanContext context, RecoveryRecord recovery, Func<string, bool> isOther)
    {
        foreach (ObservedPod pod in context.Observed.Pods.Where(pod => pod.IsOurs && isOther(pod.Member)))
        {
            return pod.IsTerminating
                ? AwaitEnd(context, pod)
                : DeletePod(pod, "It is not part of the recovered cluster.");
        }

        if (FenceVolume(context, recovery, isOther) is { } fencing)
            return fencing;
        return context.Members.FirstOrDefault(member => isOther(member.Name)) is { } other
            ? new ClusterAction.Forget(other.Name, "It is not part of the recovered cluster.")
            : null;
    }

    /// <summary>Fences the next volume that the recovered cluster does not use. The claim keeps its data, and gets the
    /// recovery's number. Returns null if no such volume is left.</summary>
    /// <param name="recovery">The recovery that is in progress.</param>
    /// <param name="isOther">Whether the member with this name is not part of the recovered cluster.</param>
    internal static ClusterAction? FenceVolume(PlanContext context, RecoveryRecord recovery, Func<string, bool> isOther)
    {
        const string Why = "Its data is kept, but the recovered cluster does not use it.";
        return context.Observed.Volumes.FirstOrDefault(each =>
            each is { IsOurs: true, IsRetained: false, IsTerminating: false } && isOther(each.Member)) is { } volume
            ? new ClusterAction.FenceVolume(volume.Member, volume.Uid, recovery.Number, Why)
            : null;
    }

    internal static ClusterAction.DeletePod DeletePod(ObservedPod pod, string why) =>
        new(pod.Member, pod.Uid, pod.Version, why);

    /// <summary>Waits for a pod that a recovery has deleted to terminate. If the pod's node is down or the wait is
    /// unusually long, the message also tells the user how to release the pod.</summary>
    internal static ClusterAction.Wait AwaitEnd(PlanContext context, ObservedPod pod) =>
        pod.NodeDownSince is null && context.Now - context.Observed.Record.Recovery!.StartedAt < UsualStop
            ? context.Wait($"pod {pod.Member} to terminate")
            : context.Wait(
                $"pod {pod.Member} to terminate. If its node{(pod.Node.Length > 0 ? " " + pod.Node : "")} is " +
                "permanently down, add the taint node.kubernetes.io/out-of-service to the node");

    /// <summary>Begins a recovery for the first confirmed KvRestore that may begin now, by saving that recovery in the
    /// status. Returns null if there is no such KvRestore.</summary>
    private static ClusterAction.BeginRecovery? Begin(PlanContext context) =>
        context.Observed.Restores.FirstOrDefault(restore => MayBegin(context, restore)) is { } due
            ? new ClusterAction.BeginRecovery(
                due.Recovery with { StartedAt = context.Now, FirstSerial = context.Observed.Record.NextSerial },
                $"Starting the requested recovery from {due.Recovery.DescribeSource()}.")
            : null;

    /// <summary>Whether a confirmed KvRestore may begin to replace the cluster's data now. What the user has confirmed
    /// must still fit the cluster's state, the volume with the data to start from must exist, and there must be nothing
    /// left to wait for, such as proof that the quorum is lost.</summary>
    private static bool MayBegin(PlanContext context, ObservedRestore restore)
    {
        bool isPlanVoid = RestoreChecks.WhyVoid(context, restore) is not null;
        if (isPlanVoid)
            return false;
        bool hasVolume = RestoreChecks.VolumeOf(context, restore.Recovery) is not null;
        return hasVolume && RestoreChecks.Awaited(context, restore.Recovery.Source, restore.NeedsQuorumLoss) is null;
    }

    /// <summary>Returns the number of members of the cluster that a recovery replaces. A standby has no members, but
    /// may still have pods of the cluster that it was before. The members of that cluster are counted by the volumes
    /// that were fenced when it became a standby.</summary>
    private static int CountOldMembers(PlanContext context)
    {
        ClusterRecord record = context.Observed.Record;
        if (context.HasFormed || record.SetAside == 0)
            return context.Ready.Count();
        return context.Observed.Volumes.Count(volume =>
            volume is { IsOurs: true, FencedBy: > 0 } && volume.MarkedFor == record.SetAside);
    }

    /// <summary>Takes the first step of a recovery: deletes the members' pods one by one, and advances the recovery
    /// once all have stopped. The leader and the member that supplies the data stop last. A restore onto another volume
    /// is aborted if that volume is gone, or if the members of a cluster that had a quorum do not stop in time.
    /// </summary>
    private static ClusterAction Stop(PlanContext context, RecoveryRecord recovery)
    {
        RecoveryStep next = recovery.Source == RecoverySource.Survivor ? RecoveryStep.Forcing : RecoveryStep.Seeding;
        ObservedPod[] pods =
        [
            .. context.Observed.Pods.Where(pod => pod.IsOurs)
                .OrderBy(pod => pod.IsTerminating).ThenBy(pod => pod.Member == recovery.Member)
                .ThenBy(pod => context.Members.Any(member => member.Name == pod.Member && member.IsLeader)),
        ];

        // A restore onto a new volume need not wait for old pods on dead nodes if those pods are a minority. A minority
        // can neither serve clients nor join the restored cluster, which has another ID.
        bool isMinority = 2 * pods.Length < CountOldMembers(context);
        bool areAllOnDeadNodes = pods.All(pod => pod is { IsTerminating: true, NodeDownSince: not null });
        bool areStopped = pods.Length == 0 || (next == RecoveryStep.Seeding && isMinority && areAllOnDeadNodes);
        TimeSpan deadline = areStopped ? TimeSpan.MaxValue : context.Desired.Times.SwitchDeadline;
        if (next == RecoveryStep.Seeding &&
            SwitchRules.GiveUp(context, recovery, deadline, "The old members have not stopped in time.") is { } end)
        {
            return end;
        }

        if (areStopped)
            return new ClusterAction.AdvanceRecovery(next, "All members have stopped for the recovery.");
        return pods[0].IsTerminating
            ? AwaitEnd(context, pods[^1])
            : DeletePod(pods[0], "All members must stop before the recovery.");
    }

    /// <summary>Stops the plan for a recovery that has no KvRestore. Such a recovery has prepared no volume, and a
    /// guess at its next step could form an empty cluster.</summary>
    private static ClusterAction.Blocked BlockWithoutRestore() => new(
        BlockReason.RecoveryFailed,
        "An operator before release 10.3.0 began this recovery, and this operator cannot continue it. Run the " +
        "operator of release 10.6.0 until the recovery has ended.");

    /// <summary>Records that a recovery has replaced the cluster's data, and where the data came from.</summary>
    private static ClusterAction.EndRecovery End(RecoveryRecord recovery)
    {
        if (recovery.Source == RecoverySource.Standby)
            return new ClusterAction.EndRecovery("The standby was promoted.");
        return new ClusterAction.EndRecovery(
            $"Recovered from {recovery.DescribeSource()}. Any remaining volumes of the " +
            $"{(recovery.Source == RecoverySource.Survivor ? "other" : "old")} members are retained.");
    }
}
