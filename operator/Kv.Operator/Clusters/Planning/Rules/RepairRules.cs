using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using static Kv.Operator.Clusters.Model.ReplacementCause;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Diagnoses an unhealthy member and takes the mildest effective action: wait, restart or replace. An earlier
/// rule recreates missing pods. A member that is merely slow, or whose pod does not start, is left alone.
/// </summary>
public static class RepairRules
{
    /// <summary>Chooses one action for the members that have joined but are now unhealthy or have lost their data.
    /// Returns null only if there is no such member, so the later rules can rely on healthy members.</summary>
    public static ClusterAction? Repair(PlanContext context)
    {
        MemberContext[] unhealthy = [.. context.Ready.Where(member => !member.IsHealthy || !member.HasData)];
        ClusterAction[] actions = [.. unhealthy.Select(member => Repair(context, member))];

        // Among the unhealthy members, an action that changes something is preferred to a reported problem, and a
        // reported problem is preferred to a wait.
        return context.FirstOf(actions.Where(action => !action.IsPassive))
            ?? actions.FirstOrDefault(action => action is ClusterAction.Blocked)
            ?? actions.FirstOrDefault();
    }

    /// <summary>Diagnoses one member that is unhealthy or has lost its data, and returns the mildest action that can
    /// help. A member that has lost its data or its place in the member list, or that alone keeps crashing, is
    /// replaced. A member without disk space gets a larger volume. A member on a dead node, or one that is the first to
    /// try new pod settings, is waited for. Any other member is restarted after a delay.</summary>
    private static ClusterAction Repair(PlanContext context, MemberContext member)
    {
        if (member.Entry is null)
        {
            // The person who removed the member may have chosen the wrong one, so a volume with its data is retained.
            ReplacementCause cause = member.HasData ? Unhealthy : BadData;
            return Replace(member, cause, "It was removed from the member list, but not by the operator.");
        }

        if (member.IsLearner)
            return new ClusterAction.EnterPhase(member.Name, MemberPhase.Joining, "It is still a learner.");
        if (!member.HasData)
        {
            // If the member has a volume without its data, the volume was swapped for another. Nothing is known about
            // the contents of that other volume, so the cause Unhealthy is used, which retains the volume.
            bool isSwapped = member.HasVolume;
            return ReplaceIfAllowed(context, member, isSwapped ? Unhealthy : BadData, DescribeDataLoss(member));
        }

        if (member.Pod is { NodeDownSince: not null })
            return OnDeadNode(context, member);
        if (member.Pod is null or { IsTerminating: true })
            return context.Wait($"pod {member.Name} to terminate and be recreated");
        if (member.Pod.LacksRoomToCatchUp)
            return MakeRoom(context, member);

        // A problem other than bad data may be a full disk, so a pending expansion is tried before anything else.
        bool mayGrow = (member.Pod.HasExternalProblem || member.Pod.LacksRoomToRepair) &&
            context.Observed.ResizeRefusal is null;
        if (mayGrow && VolumeRules.GrowFirst(context, member) is { } growing)
            return growing;
        if (CrashesAlone(context, member))
        {
            return ReplaceIfAllowed(
                context,
                member,
                member.Pod.ReportsBadData ? BadData : Unhealthy,
                $"It keeps crashing while other members run with the same settings{member.ProblemSuffix}.");
        }

        // Because the member is the canary, the new settings are the likely cause. So the member is neither restarted
        // nor replaced.
        if (IsCanary(context, member))
            return AwaitCanary(context, member);

        return Restart(context, member);
    }

    /// <summary>Handles a member whose volume has no room for the leader's snapshot. A restart would free no space, so
    /// the volume is expanded if possible. Otherwise the member is replaced, because a new member has no old database
    /// beside the snapshot, and the snapshot then fits.</summary>
    private static ClusterAction MakeRoom(PlanContext context, MemberContext member)
    {
        if (context.Observed.ResizeRefusal is null && VolumeRules.GrowFirst(context, member) is { } growing)
            return growing;

        // The wait for a volume expansion has a deadline, because an expansion may never finish.
        bool isGrowing = member.Volume is { } volume && VolumeRules.IsGrowing(context, volume);
        return isGrowing && member.SilentFor(context.Now) < context.Desired.Times.LearnerDeadline
            ? context.Wait($"the volume of {member.Name} to expand, so that the leader's snapshot fits")
            : ReplaceIfAllowed(context, member, Unhealthy, "Its volume has no room for the leader's snapshot.");
    }

    /// <summary>Starts to replace the member, or blocks the plan if that would cost the quorum. A healthy member can
    /// always be replaced, because it stays until its replacement votes. An unhealthy member is removed first, so the
    /// cluster must keep its quorum without that member.</summary>
    private static ClusterAction ReplaceIfAllowed(
        PlanContext context, MemberContext member, ReplacementCause cause, string why)
    {
        return member.IsHealthy || context.Quorum.AllowsRemovalOf(isHealthy: false)
            ? Replace(member, cause, why)
            : new ClusterAction.Blocked(
                BlockReason.QuorumAtRisk,
                $"{member.Name} cannot be replaced without losing quorum. {why} Repair the other members first.");
    }

    private static ClusterAction.EnterPhase Replace(MemberContext member, ReplacementCause cause, string why) =>
        new(member.Name, MemberPhase.Replacing, why) { Cause = cause };

    /// <summary>Returns the sentence for the status that says how the member has lost its data.</summary>
    private static string DescribeDataLoss(MemberContext member) => member.Volume switch
    {
        null => "Its PersistentVolumeClaim is missing.",
        { IsTerminating: true } => "Its volume was deleted.",
        { IsLost: true } => "Its PersistentVolume is lost.",
        _ => "Its volume was replaced and no longer holds its data.",
    };

    /// <summary>Whether the member keeps crashing for a reason of its own. A crash loop is blamed on the member only if
    /// another member is healthy with the same pod template. Running out of memory is never blamed on the
    /// member.</summary>
    private static bool CrashesAlone(PlanContext context, MemberContext member)
    {
        if (member.Pod is not { Problem: PodProblem.Crashing, HasExternalProblem: false } pod)
            return false;
        bool keepsCrashing = member.IsDown && pod.Crashes >= context.Desired.Times.CrashesMax;
        return keepsCrashing && context.Ready.Any(other => other.IsHealthy && other.Pod?.Template == pod.Template);
    }

    /// <summary>Whether an unfinished rollout has given the member new settings with which it has not served yet. The
    /// settings are then the likely cause of its problem, and not the member. <see cref="TemplateRules"/> takes the
    /// settings back where that is possible.</summary>
    private static bool IsCanary(PlanContext context, MemberContext member) =>
        !member.IsOutdated && member.Record.RolledTo == context.Desired.Template &&
        member.Record.Served != context.Desired.Template && context.Ready.Any(other => other.IsOutdated);

    /// <summary>Waits for the canary of a rolling update while it is unhealthy. Once the update's deadline has passed
    /// and the member makes no progress, reports the update as stalled instead.</summary>
    private static ClusterAction AwaitCanary(PlanContext context, MemberContext member)
    {
        bool isStalled = context.Now - member.Pod!.CreatedAt >= context.Desired.Times.RollDeadline;
        return isStalled && !member.Pod.IsAdvancing
            ? new ClusterAction.Blocked(
                BlockReason.RolloutStalled,
                $"{member.Name} is unhealthy with the new settings{member.ProblemSuffix}. " +
                "The rolling update has stopped. Fix or revert the change to the spec.")
            : context.Wait($"{member.Name} to become healthy with the new settings{member.ProblemSuffix}");
    }

    /// <summary>Restarts an unhealthy member, with growing pauses between the restarts, and replaces the member if the
    /// restarts do not help. Waits instead if a restart cannot help, or if the member is only slow.</summary>
    private static ClusterAction Restart(PlanContext context, MemberContext member)
    {
        // A pod that has not started yet is left alone. The kubelet retries by itself, and a new member's pod would
        // meet the same problem.
        if (member.Pod is { AwaitsStart: true, Problem: PodProblem.None or PodProblem.NotStarting })
            return context.Wait($"pod {member.Name} to start{member.ProblemSuffix}");

        ClusterAction.Wait wait = context.Wait($"{member.Name} to recover{member.ProblemSuffix}");
        PlanTimeouts times = context.Desired.Times;
        bool cannotRestartHelp = member.Pod!.Problem is PodProblem.Unschedulable or PodProblem.ImageMissing ||
            member.Pod.HasExternalProblem;
        bool isSlow = member.Answer is { ServesReads: true } || member.Pod.IsAdvancing;
        if (cannotRestartHelp || isSlow || member.SilentFor(context.Now) < times.SilentBeforeRestart)
            return wait;

        int restarts = member.Record.Restarts;
        TimeSpan pause = times.BetweenRestarts * Math.Pow(2, Math.Max(0, restarts - 1));
        bool isInPause = member.Record.RestartedAt is { } last && context.Now - last < pause;
        if (isInPause)
            return wait;
        if (restarts < times.RestartsMax)
        {
            return new ClusterAction.RestartPod(
                member.Name, member.Pod.Uid, member.Pod.Version, "The member is unhealthy.")
            { IsRepair = true };
        }

        // The member is not replaced if the kubelet reports its pod as ready. The problem is then the network between
        // the operator and the member, and not the member's data.
        if (member.Pod.ReadySince is not null)
        {
            return context.Wait(
                $"{member.Name} to respond to the operator. " +
                "Its pod is ready, so check the network and any NetworkPolicy between them");
        }

        return ReplaceIfAllowed(context, member, Unhealthy, $"It is still unhealthy after {restarts} restarts.");
    }

    /// <summary>Waits for the node of a member to come back, and replaces the member after a timeout. The pod on that
    /// node may never end, and its process may still run. That is safe, because a member that was removed from the
    /// member list can no longer take part in the cluster.</summary>
    private static ClusterAction OnDeadNode(PlanContext context, MemberContext member)
    {
        TimeSpan timeout = context.Desired.Times.NodeTimeout;
        long seconds = (long)timeout.TotalSeconds;

        // Both the node and the member must have been down for the whole timeout. A member that still serves reads is
        // kept, whatever Kubernetes says about its node.
        bool isDead = member is { HasNodeTimedOut: true, Answer: not { ServesReads: true } } &&
            context.Now - member.Record.SilentSince >= timeout;
        return isDead
            ? ReplaceIfAllowed(context, member, Unhealthy, $"Its node has been down for at least {seconds} seconds.")
            : context.Wait(
                $"the node of {member.Name} to come back. " +
                $"The member is replaced after {seconds} seconds (spec.repair.nodeTimeoutSeconds), " +
                "if another node has room");
    }
}
