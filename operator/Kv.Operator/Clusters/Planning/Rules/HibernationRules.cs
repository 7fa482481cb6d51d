using System.Globalization;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Sites.Planning;
using static Kv.Operator.Clusters.Model.HibernationStep;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Stops all members of a cluster and starts them again. It changes neither volumes nor the member list, so it
/// also works on an unhealthy cluster, and an interrupted operation continues after the cluster wakes.</summary>
public static class HibernationRules
{
    private static readonly TimeSpan Recheck = TimeSpan.FromSeconds(2);

    /// <summary>Takes the next step toward hibernation: takes the last snapshot, or stops a member. Returns null if no
    /// hibernation is requested or it is complete. It also returns null instead of waiting for the snapshot, so that
    /// the other rules go on maintaining the cluster until the snapshot is verified.</summary>
    public static ClusterAction? Hibernate(PlanContext context) => context switch
    {
        { Desired.IsHibernated: false } or { Observed.Record.Hibernation.Step: Asleep } => null,
        { Observed.Record.Hibernation.Step: Stopping } => Stop(context),

        // A snapshot that the API server has refused is left to the late rule that reports the wait, which retries it.
        _ => Prepare(context) is { IsPassive: false } action && context.RefusalOf(action) is null ? action : null,
    };

    /// <summary>Reports what a requested hibernation is waiting for or blocked by, such as the snapshot that precedes
    /// it. Returns null if no hibernation is requested.</summary>
    public static ClusterAction? Await(PlanContext context) => context.Desired.IsHibernated ? Prepare(context) : null;

    /// <summary>Ends the plan of a hibernated cluster, whose members are stopped on purpose, so that no later rule
    /// starts them. If pods run nevertheless, because a restore has started them, the hibernation goes back to stopping
    /// them. Returns null if the cluster is not hibernated, or is to wake.</summary>
    public static ClusterAction? Sleep(PlanContext context)
    {
        if (context is not { Desired.IsHibernated: true, Observed.Record.Hibernation: { Step: Asleep } record })
            return null;
        return Running(context).Any()
            ? Enter(Stopping, record.Snapshot, "Stopping the members that a recovery has started.")
            : new ClusterAction.Nothing(context.Desired.StopsItself
                ? "The cluster has stopped, because a standby has replaced it."
                : "The cluster is hibernated. Set spec.hibernated to false to wake it.");
    }

    /// <summary>Starts the members again once a hibernation is no longer requested. The rule first saves the step
    /// Waking in the status, then creates the members' pods one by one, and then waits for a quorum. Returns null if
    /// there is no hibernation, or if it has not begun to stop the members.</summary>
    public static ClusterAction? Wake(PlanContext context)
    {
        if (context.Observed.Record.Hibernation is not { } record)
            return null;
        if (record.Step is Stopping or Asleep)
            return Enter(Waking, record.Snapshot, "Waking the cluster.");
        if (record.Step == TakingSnapshot)
            return null;
        if ((ReattachRules.DeleteFailedPod(context) ?? ReattachRules.Reattach(context)) is { } podStep)
            return podStep;

        string? problem =
            context.Members.Select(member => member.ProblemSuffix).FirstOrDefault(text => text.Length > 0);
        return context.Wait("a quorum of members to start" + problem);
    }

    /// <summary>Whether the hibernation record can be discarded, because the request was withdrawn before the members
    /// stopped, or because the waking has ended. The waking also ends if most members have damaged files, or if the
    /// cluster does not wake in time. In those two cases the cluster is treated as having lost its quorum.</summary>
    internal static bool IsOver(PlanContext context) => context.Observed.Record.Hibernation switch
    {
        { Step: TakingSnapshot } => !context.Desired.IsHibernated,
        { Step: Waking } waking => HasWakingEnded(context, waking),
        _ => false,
    };

    /// <summary>Whether the operator should stop treating the cluster as waking from a hibernation. The waking ends
    /// when the cluster has a quorum or is to hibernate again. It also ends, without success, if most members have
    /// damaged files, or if the deadline has passed and no member makes progress with its start.</summary>
    private static bool HasWakingEnded(PlanContext context, HibernationRecord waking)
    {
        if (context.Quorum.Holds || context.Desired.IsHibernated)
            return true;

        int damaged = context.Members.Count(member => member.Pod is { HasDamagedFiles: true });
        if (2 * damaged > context.Members.Count)
            return true;

        bool isLate = context.Now - waking.Since >= context.Desired.Times.WakeDeadline;
        return isLate && !context.Members.Any(member => member.Pod is { IsAdvancing: true, Crashes: 0 });
    }

    /// <summary>Returns the next step before the members may be stopped for a hibernation, or the wait or problem that
    /// holds the hibernation back. Normally a last snapshot is taken and verified first. The members are stopped
    /// without one if no snapshot is wanted or possible, for example because the quorum is lost.</summary>
    private static ClusterAction Prepare(PlanContext context)
    {
        if (context.IsAdopting || context.Others.Any())
        {
            return Block("etcd members belong to it, and could lose their quorum if the operator's members stopped. " +
                "Finish the adoption first.");
        }

        if (context.OnDeletedVolume is { } doomed)
        {
            return context.Wait($"{doomed.Name} to be replaced, because its PersistentVolumeClaim is being deleted, " +
                "and stopping its pod would lose the volume");
        }

        // If a cluster at another site has replaced this one, the last writes must reach the log's backup first.
        if (SourceRules.AwaitLastWrites(context) is { } wait)
            return wait;
        if (context.Desired.WhyNoLastSnapshot is { } why)
            return Enter(Stopping, "", $"Stopping the members without a snapshot, because {why}.");
        if (!context.Quorum.Holds)
        {
            return context.HasLostQuorum
                ? Enter(Stopping, "", "Stopping the members without a snapshot, because they have no quorum.")
                : context.Wait("a quorum of voters");
        }

        return context.Observed.Record.Hibernation is { } record
            ? FollowSnapshot(context, record)
            : NewSnapshot(context);
    }

    /// <summary>Returns the next step for the snapshot that was requested before the members stop for a hibernation.
    /// The KvSnapshot is created if it is missing, and is replaced if it belongs to another request, has an outdated
    /// destination, or failed some time ago. Once it is complete and verified (IsGood), the members begin to stop.
    /// Until then the result is a wait, or the snapshot's problem.</summary>
    /// <param name="record">The hibernation's entry in the status, which names the snapshot.</param>
    private static ClusterAction FollowSnapshot(PlanContext context, HibernationRecord record) =>
        context.Observed.LastSnapshot switch
        {
            null => new ClusterAction.TakeLastSnapshot(record.Snapshot, record.Since, "The cluster is to hibernate."),
            { IsOurs: false } => NewSnapshot(context),
            { HasOutdatedDestination: true, EndedAt: null } misplaced => new ClusterAction.DropSnapshot(
                record.Snapshot,
                misplaced.Uid,
                misplaced.Version,
                $"Recreating the snapshot {record.Snapshot} because its destination changed."),
            { IsGood: true } =>
                Enter(Stopping, record.Snapshot, $"The snapshot {record.Snapshot} is verified. Stopping the members."),
            { EndedAt: { } ended } when context.Now - ended >= context.Desired.Times.BetweenUpgradeSnapshots =>
                NewSnapshot(context),
            { Problem: { Length: > 0 } problem } => Block(
                $"the snapshot {record.Snapshot} has not succeeded. {problem} To go on without it, annotate the " +
                "cluster with kvoperator.io/hibernate-without-snapshot=true."),
            _ => new ClusterAction.Wait($"the snapshot {record.Snapshot} to complete", Recheck),
        };

    private static ClusterAction.TakeLastSnapshot NewSnapshot(PlanContext context) => new(
        string.Create(CultureInfo.InvariantCulture, $"{context.Desired.Name}-asleep-{context.Now:yyyyMMdd-HHmmss}"),
        context.Now,
        "The cluster is to hibernate.");

    /// <summary>Deletes the next member's pod for a hibernation, or records that all members have stopped. The leader
    /// stops last, so that no election is held.</summary>
    private static ClusterAction Stop(PlanContext context)
    {
        if (context.OnDeletedVolume is { } doomed)
            return Enter(Waking, "", $"Hibernation starts over, because the volume of {doomed.Name} was deleted.");
        ObservedPod[] pods = [.. Running(context)];
        string? leader = context.Members.FirstOrDefault(member => member.IsLeader)?.Name;
        if (Array.Find(pods, pod => !pod.IsTerminating && (pod.Member != leader || pods.Length == 1)) is { } next)
            return new ClusterAction.DeletePod(next.Member, next.Uid, next.Version, "The cluster hibernates.");
        return pods.Length > 0
            ? context.Wait($"pod {Array.Find(pods, pod => pod.IsTerminating)!.Member} to terminate")
            : Enter(Asleep, context.Observed.Record.Hibernation!.Snapshot, "All members have stopped.");
    }

    /// <summary>The cluster's pods that still have to stop for a hibernation. A terminating pod on a dead node is left
    /// out, because it may never end.</summary>
    private static IEnumerable<ObservedPod> Running(PlanContext context) =>
        context.Observed.Pods.Where(pod => pod is { IsOurs: true } and not { IsTerminating: true, NodeDownSince: { } });

    private static ClusterAction.Blocked Block(string why) =>
        new(BlockReason.HibernationBlocked, $"The cluster does not hibernate, because {why}");

    private static ClusterAction.AdvanceHibernation Enter(HibernationStep step, string snapshot, string why) =>
        new(step, snapshot, why);
}
