using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Removes members that are leaving or being replaced: first from the member list, then the pod, the volume
/// and the record. Progress is derived from the phase, member list, pod and volume.
///
/// A member that serves is removed after its replacement votes. One that is down is removed first, because it raises
/// the quorum without contributing to it. In both cases its volume stays until the replacement votes.</summary>
public static class RemovalRules
{
    internal const int LeaderMovesMax = 3;

    public static ClusterAction? Continue(PlanContext context)
    {
        return Going(context).Select(member => Continue(context, member)).FirstOrDefault(action => action is not null);
    }

    /// <summary>Runs after repair, because repairing another member may unblock the removal.</summary>
    public static ClusterAction? ReportBlocked(PlanContext context)
    {
        MemberContext? member =
            Going(context).FirstOrDefault(member => member.Entry is not null && !AwaitsReplacement(context, member));
        if (member is null)
            return null;
        return context.DoViewsAgree
            ? new ClusterAction.Blocked(
                BlockReason.QuorumAtRisk,
                $"{member.Name} cannot be removed without losing quorum. Repair the unhealthy members first.")
            : context.Wait($"all voters to agree on the member list before {member.Name} is removed");
    }

    /// <summary>Waits for a removed member's pod and volume to disappear. Runs after all member operations, because a
    /// pod on a lost node may never terminate and must not block them.</summary>
    public static ClusterAction? AwaitCleanup(PlanContext context) => Going(context).FirstOrDefault() switch
    {
        null => null,
        { Entry: not null } member => context.Wait($"the replacement of {member.Name} to become a healthy voter"),
        { } member when !context.DoViewsAgree => context.Wait($"all members to see that {member.Name} was removed"),
        { Pod: not null } member => context.Wait($"pod {member.Name} to terminate"),
        { } member => context.Wait($"the volume of {member.Name} to be deleted"),
    };

    /// <summary>Whether the member must keep its vote until another member has joined.</summary>
    internal static bool AwaitsReplacement(PlanContext context, MemberContext member)
    {
        if (member is not { Record.Phase: MemberPhase.Replacing, IsVoter: true })
            return false;
        if (member.IsMoving && !context.IsComplete)
            return true;

        // Without a volume, its pod cannot come back. A cluster of two would lose quorum when that pod ends.
        bool isEnding = member is { HasData: false, Pod.IsTerminating: true } && context.CanSpare(member);
        int others = context.Members.Count(other => other != member &&
            other is { IsHealthy: true, Record.Phase: MemberPhase.Ready or MemberPhase.Replacing });
        bool isReplaced = others >= context.Desired.Replicas && context.Ready.Any(other => other.IsSound);
        return member.IsServing && !isEnding && !isReplaced;
    }

    private static IEnumerable<MemberContext> Going(PlanContext context) =>
        context.Members.Where(member => member.Record.Phase is MemberPhase.Leaving or MemberPhase.Replacing);

    private static ClusterAction? Continue(PlanContext context, MemberContext member)
    {
        if (member.Entry is { } entry)
            return FromCluster(context, member, entry);

        // Wait until all voters have applied the removal. A lagging voter could still report the member as present.
        return context.DoViewsAgree ? Remains(context, member) : null;
    }

    private static ClusterAction? FromCluster(PlanContext context, MemberContext member, MemberEntry entry)
    {
        if (IsWantedAgain(context, member))
        {
            return new ClusterAction.EnterPhase(
                member.Name, MemberPhase.Ready, "It is needed again to reach spec.replicas.");
        }

        if (!context.DoViewsAgree || AwaitsReplacement(context, member) || VacancyRules.AwaitsPlace(context, member))
            return null;

        bool isAllowed = entry.IsLearner || (member.Record.Phase == MemberPhase.Leaving && member.HasData
            ? context.CanSpare(member)
            : context.Quorum.AllowsRemovalOf(member.IsHealthy));
        if (!isAllowed || (!entry.IsLearner && !OutlastsEndingPods(context, member)))
            return null;

        return MoveLeaderFrom(context, member, "The current leader is about to be removed.")
            ?? new ClusterAction.Remove(member.Name, entry.Id, member.Record.Reason);
    }

    /// <summary>A terminating pod still serves, but the remaining voters must not need it for their quorum.</summary>
    private static bool OutlastsEndingPods(PlanContext context, MemberContext member)
    {
        int lost = context.Voters.Count(
            each => each.IsHealthy && (each == member || each.Pod is { IsTerminating: true }));
        return new Quorum(context.Quorum.Voters - 1, context.Quorum.Healthy - lost).Holds;
    }

    /// <summary>Transfers leadership away from a member that is about to stop. After a few failed attempts, the
    /// transfer is skipped.</summary>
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

    private static ClusterAction? Remains(PlanContext context, MemberContext member)
    {
        if (member.Volume is { IsRetained: false, IsTerminating: false } kept && WhyKeep(context, member) is { } why)
            return new ClusterAction.RetainVolume(member.Name, kept.Uid, why);
        if (member.Pod is { IsTerminating: true, NodeDownSince: not null })
            return new ClusterAction.Forget(member.Name, "Its pod remains until its node returns or is deleted.");
        if (member.Pod is { IsTerminating: true })
            return null;
        if (member.Pod is { } pod)
            return new ClusterAction.DeletePod(member.Name, pod.Uid, pod.Version, "The member was removed.");

        // Member names are never reused, so a retained data directory cannot make a new member fail as "removed from
        // the cluster". The retention policy applies only to scale-downs and moves, because that data is intact.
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

    /// <summary>Whether the remaining members are too few to make a removed member's data unnecessary.</summary>
    private static bool MayBeNeeded(PlanContext context, MemberContext member)
    {
        if (member.Record.Cause == ReplacementCause.JoinAborted)
            return false;
        int sound = context.Ready.Count(other => other.IsSound);
        return member.Record.Phase == MemberPhase.Replacing
            ? sound < context.Desired.Replicas
            : !new Quorum(context.Quorum.Voters, sound + context.Others.Count(context.IsHealthy)).Holds;
    }

    /// <summary>Whether the user scaled up again before this member was removed.</summary>
    private static bool IsWantedAgain(PlanContext context, MemberContext member)
    {
        return member is { Record.Phase: MemberPhase.Leaving, IsHealthy: true } &&
            context.StayingCount < context.Desired.Replicas;
    }

    /// <summary>Why a removed member's volume is kept regardless of the retention policy; null if it is not.</summary>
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
