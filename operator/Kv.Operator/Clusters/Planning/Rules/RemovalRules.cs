using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Removes members that are leaving or being replaced: first from etcd's member list, and then their pod,
/// their volume and their record. The progress is derived from the member's phase, the member list, the pod and the
/// volume.
///
/// A member that still serves is removed after its replacement votes. A member that is down is removed first, because
/// it raises the size of the quorum without contributing a vote. In both cases the member's volume stays until the
/// replacement votes.</summary>
public static class RemovalRules
{
    /// <summary>After this many failed leadership transfers in a row, the operator goes on without a
    /// transfer.</summary>
    internal const int LeaderMovesMax = 3;

    /// <summary>Returns the next step in removing any member that is leaving in a scale-down or is being replaced.
    /// Returns null if there is no such member, or if all such members must wait.</summary>
    public static ClusterAction? Continue(PlanContext context) =>
        context.FirstOf(Departing(context).Select(member => Continue(context, member)));

    /// <summary>Reports a member that should be removed from the member list but cannot be yet, or returns null if
    /// there is none. This rule runs after the repair rule, because repairing another member may unblock the
    /// removal.</summary>
    public static ClusterAction? ReportBlocked(PlanContext context)
    {
        MemberContext? member = Departing(context)
            .FirstOrDefault(member => member.Entry is not null && !AwaitsReplacement(context, member));
        if (member is null)
            return null;
        return context.DoViewsAgree
            ? new ClusterAction.Blocked(
                BlockReason.QuorumAtRisk,
                $"{member.Name} cannot be removed without losing quorum. Repair the unhealthy members first.")
            : context.Wait($"all voters to agree on the member list before {member.Name} is removed");
    }

    /// <summary>Reports what a removal still waits for, such as the member's replacement or the deletion of its pod and
    /// volume. Returns null if no member is being removed. This rule runs after all other changes to members, because a
    /// pod on a lost node may never terminate, and must not block those changes.</summary>
    public static ClusterAction? AwaitCleanup(PlanContext context) => Departing(context).FirstOrDefault() switch
    {
        null => null,
        { Entry: not null } member => context.Wait($"the replacement of {member.Name} to become a healthy voter"),
        { } member when !context.DoViewsAgree => context.Wait($"all members to see that {member.Name} was removed"),
        { Pod: not null } member => context.Wait($"pod {member.Name} to terminate"),
        { } member => context.Wait($"the volume of {member.Name} to be deleted"),
    };

    /// <summary>Whether a member that is being replaced must keep its vote until its replacement has joined.</summary>
    internal static bool AwaitsReplacement(PlanContext context, MemberContext member)
    {
        if (member is not { Record.Phase: MemberPhase.Replacing, IsVoter: true })
            return false;
        if (member.IsMoving && !context.IsComplete)
            return true;

        // A member that has lost its volume, and whose pod is terminating, can never come back, so it need not wait for
        // its replacement if the cluster can spare it. Otherwise a cluster of two would lose its quorum when that pod
        // ends.
        bool isEnding = member is { HasData: false, Pod.IsTerminating: true } && context.CanSpare(member);

        // The member is no longer needed once spec.replicas other members are healthy, and at least one member that
        // stays has an intact volume (IsSound).
        int others = context.Members.Count(other => other != member &&
            other is { IsHealthy: true, Record.Phase: MemberPhase.Ready or MemberPhase.Replacing });
        bool isReplaced = others >= context.Desired.Replicas && context.Ready.Any(other => other.IsSound);
        return member.IsServing && !isEnding && !isReplaced;
    }

    private static IEnumerable<MemberContext> Departing(PlanContext context) =>
        context.Members.Where(member => member.Record.Phase is MemberPhase.Leaving or MemberPhase.Replacing);

    /// <summary>Returns the next step in removing one member: first from etcd's member list, and then its pod, its
    /// volume and its entry in the status. Returns null while that step must wait.</summary>
    private static ClusterAction? Continue(PlanContext context, MemberContext member)
    {
        if (member.Entry is { } entry)
            return RemoveFromMemberList(context, member, entry);

        // The member's pod and volume are cleaned up only after all voters have applied the removal, because a lagging
        // voter could still report the member as present.
        return context.DoViewsAgree ? CleanUp(context, member) : null;
    }

    /// <summary>Removes a departing member from etcd's member list, after transferring its leadership if it leads. If
    /// spec.replicas was raised again during a scale-down, the member stays instead. Returns null while the removal
    /// must wait: the voters disagree about the member list, the member must keep its vote until its replacement has
    /// joined or is known to be schedulable, or the removal would cost the quorum.</summary>
    private static ClusterAction? RemoveFromMemberList(PlanContext context, MemberContext member, MemberEntry entry)
    {
        if (IsWantedAgain(context, member))
        {
            return new ClusterAction.EnterPhase(
                member.Name, MemberPhase.Ready, "It is needed again to reach spec.replicas.");
        }

        if (!context.DoViewsAgree || AwaitsReplacement(context, member) || VacancyRules.AwaitsPlace(context, member))
            return null;

        if (!entry.IsLearner && !MayRemoveVoter(context, member))
            return null;

        return MoveLeaderFrom(context, member, "The current leader is about to be removed.")
            ?? new ClusterAction.Remove(member.Name, entry.Id, member.Record.Reason);
    }

    /// <summary>Whether the cluster keeps its quorum if this voter is removed now, even after the pods that are
    /// terminating have stopped. The check is stricter for a member that leaves in a scale-down with its data intact,
    /// because no replacement follows: a quorum of the remaining voters must then have intact volumes too.</summary>
    private static bool MayRemoveVoter(PlanContext context, MemberContext member)
    {
        bool isSurplus = member.Record.Phase == MemberPhase.Leaving && member.HasData;
        bool keepsQuorum = isSurplus ? context.CanSpare(member) : context.Quorum.AllowsRemovalOf(member.IsHealthy);
        return keepsQuorum && OutlastsEndingPods(context, member);
    }

    /// <summary>Whether the voters that remain after the member's removal have a quorum without those whose pods are
    /// terminating. A terminating pod still serves, but is about to stop.</summary>
    private static bool OutlastsEndingPods(PlanContext context, MemberContext member)
    {
        int lost = context.Voters.Count(
            each => each.IsHealthy && (each == member || each.Pod is { IsTerminating: true }));
        return new Quorum(context.Quorum.Voters - 1, context.Quorum.Healthy - lost).Holds;
    }

    /// <summary>Transfers the leadership away from a member that is about to stop. Returns null if the member is not a
    /// healthy leader, if no other member can take over, or if several transfers have failed already. The caller then
    /// stops the member without a transfer.</summary>
    internal static ClusterAction? MoveLeaderFrom(PlanContext context, MemberContext member, string why)
    {
        if (!member.IsLeader || !member.IsHealthy || context.Observed.LeaderMoveFailures >= LeaderMovesMax)
            return null;

        MemberContext? successor = context.Voters
            .Where(other => other != member && other is { IsHealthy: true, Record.Phase: MemberPhase.Ready })
            .OrderByDescending(other => other.Answer!.IsPreferred == true)
            .ThenBy(other => other.IsOutdated)
            .ThenBy(other => context.LagOf(other.Answer!))
            .ThenBy(other => other.Record.Serial)
            .FirstOrDefault();
        return successor is null
            ? null
            : new ClusterAction.MoveLeader(member.Name, successor.Name, successor.Entry!.Id, why);
    }

    /// <summary>Takes the next step for a member that has left the member list: deletes its pod, retains or deletes its
    /// volume, and finally drops its record. Returns null while the next step must wait.</summary>
    private static ClusterAction? CleanUp(PlanContext context, MemberContext member)
    {
        if (member.Volume is { IsRetained: false, IsTerminating: false } kept && WhyKeep(context, member) is { } why)
            return new ClusterAction.RetainVolume(member.Name, kept.Uid, why);
        if (member.Pod is { IsTerminating: true, NodeDownSince: not null })
            return new ClusterAction.Forget(member.Name, "Its pod remains until its node returns or is deleted.");
        if (member.Pod is { IsTerminating: true })
            return null;
        if (member.Pod is { } pod)
            return new ClusterAction.DeletePod(member.Name, pod.Uid, pod.Version, "The member was removed.");

        // The retention policy applies only to scale-downs and moves, because only then is the member's data intact.
        // Keeping such a volume is safe: member names are never reused, so no new member can start on that data and
        // fail as "removed from the cluster".
        if (member.Volume is { IsRetained: false } volume)
        {
            bool isKept = (member.Record.Phase == MemberPhase.Leaving || member.IsMoving) &&
                context.Desired.WhenScaled == VolumeRetentionPolicy.Retain;
            if (volume.IsTerminating || (!isKept && MayBeNeeded(context, member)))
                return null;
            return isKept
                ? new ClusterAction.RetainVolume(
                    member.Name, volume.Uid, "spec.storage.retention.whenScaled is Retain.")
                : new ClusterAction.DeleteVolume(member.Name, volume.Uid, volume.Version, "The member was removed.");
        }

        return new ClusterAction.Forget(member.Name, "Its removal is complete.");
    }

    /// <summary>Whether the volume of a member that has left the member list must not be deleted yet, because too few
    /// of the remaining members are healthy and have their own data.</summary>
    private static bool MayBeNeeded(PlanContext context, MemberContext member)
    {
        if (member.Record.Cause == ReplacementCause.JoinAborted)
            return false;

        // A sound member is healthy and has an intact volume. A replaced member's volume stays until spec.replicas
        // members are sound. After a scale-down a quorum is enough, including healthy voters that the operator does not
        // manage.
        int sound = context.Ready.Count(other => other.IsSound);
        return member.Record.Phase == MemberPhase.Replacing
            ? sound < context.Desired.Replicas
            : !new Quorum(context.Quorum.Voters, sound + context.Others.Count(context.IsHealthy)).Holds;
    }

    /// <summary>Whether a healthy member that a scale-down has chosen should stay after all, because the user has
    /// raised spec.replicas again before the member was removed.</summary>
    private static bool IsWantedAgain(PlanContext context, MemberContext member)
    {
        return member is { Record.Phase: MemberPhase.Leaving, IsHealthy: true } &&
            context.StayingCount < context.Desired.Replicas;
    }

    /// <summary>Returns the reason why a removed member's volume is kept whatever the retention policy says, or null if
    /// there is no such reason.</summary>
    private static string? WhyKeep(PlanContext context, MemberContext member) => member switch
    {
        _ when member.Volume!.HoldsOtherThan(context.Observed.Record.ClusterId) => "It holds another cluster's data.",
        { Pod.NodeDownSince: not null } => "Its node is down, and its data may be intact.",
        { Record.Cause: ReplacementCause.Outvoted } => "It was only outvoted, so it may hold the last good copy.",
        { Record.Cause: ReplacementCause.Unhealthy } => "Its database may be intact.",
        { Record: { Phase: MemberPhase.Replacing, Cause: null }, Volume.MarkedFor: not 0 } =>
            "The cause of its replacement was not recorded.",
        { Pod.HasExternalProblem: true, Volume.MarkedFor: not 0, HasFailed: true } =>
            "The member did not fail because of its data.",
        { Volume.IsResumed: true, Record.Phase: MemberPhase.Replacing, IsMoving: false } =>
            "An earlier KvCluster had retained it.",
        _ => null,
    };
}
