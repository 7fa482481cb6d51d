using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Adds one member: creates its volume, adds it as a learner, starts its pod, and promotes it once it has
/// caught up. A learner does not affect the quorum while it copies the data.</summary>
public static class JoiningRules
{
    private const int ObservationsRequired = 2;

    public static ClusterAction? Continue(PlanContext context)
    {
        if (context.Joiner is not { } member)
            return null;
        if (context.IsAdopting && member is { IsVoter: false, Volume: { } volume } &&
            VolumeRules.HasWrongClass(context, volume))
        {
            return AbortJoin(member, "The storage class was changed before it joined.");
        }

        if (member.Entry is null)
            return BeforeAdding(context, member);

        bool lostData = member.HadData && (member.Volume is null || member.Volume.IsLost);
        if (lostData)
            return AbortJoin(member, "It lost its data before it finished joining.");

        // Check the deadlines before any wait: a pod on a lost node never terminates, and a learner blocks other
        // repairs.
        bool isLate = member.IsLearner && context.Now - member.Record.Since >= context.Desired.Times.LearnerDeadline;
        if (isLate && member.Pod is not { IsAdvancing: true } && !HasCaughtUp(context, member))
            return AbortJoin(member, "It did not catch up with the leader in time.");
        if (member is { IsLearner: true, HasNodeTimedOut: true } && !HasCaughtUp(context, member))
            return AbortJoin(member, "Its node went down before it finished joining.");

        if (member.Volume is null)
            return new ClusterAction.CreateVolume(member.Name, "The member is new.");
        bool isEnding = member.Volume.IsTerminating || member.Pod is { IsTerminating: true };
        if (member.IsVoter && isEnding)
            return Voter(context, member); // the repair rules handle both cases
        if (member.Volume.IsTerminating)
            return ReattachRules.Unmount(context, member);

        return Pod(context, member) ?? (member.IsLearner ? Learner(context, member) : Voter(context, member));
    }

    public static ClusterAction? OpenToClients(PlanContext context)
    {
        foreach (MemberContext member in context.Members)
        {
            bool isClosed = member is { Record.Phase: MemberPhase.Ready, IsHealthy: true } &&
                member.Pod is { IsTerminating: false, IsOpenToClients: false };
            if (isClosed)
                return new ClusterAction.OpenToClients(member.Name, member.Pod!.Uid, "It is a healthy voter.");
        }

        return null;
    }

    /// <summary>A member can answer the operator while its pod is unready, but then the client Service omits it.
    /// </summary>
    public static ClusterAction? AwaitReadiness(PlanContext context) =>
        context.Ready.FirstOrDefault(member => member.Pod is { ReadySince: null }) is { } member
            ? context.Wait($"pod {member.Name} to become ready and join the client Service{member.ProblemSuffix}")
            : null;

    /// <summary>Reports why a joining member is waiting, if no other rule found anything to fix.</summary>
    public static ClusterAction? AwaitJoin(PlanContext context)
    {
        MemberContext? member = context.Joiner;
        return member switch
        {
            null => null,
            { IsVoter: true } => context.Wait($"all members to see that {member.Name} is a voter"),
            { IsLearner: true } => context.Wait(
                $"all voters to agree on the member list before {member.Name} is promoted"),
            { Pod.IsTerminating: true } => context.Wait($"pod {member.Name} to terminate"),
            _ when context.Learner is { } other =>
                context.Wait($"the learner {other.Member} to be promoted or removed"),
            _ => context.Wait($"all voters to be healthy and agree on the member list before {member.Name} is added"),
        };
    }

    /// <summary>Adds the member as a learner. Returns null if another problem must be fixed first, so that later rules
    /// can fix it.</summary>
    private static ClusterAction? BeforeAdding(PlanContext context, MemberContext member)
    {
        // The member list is authoritative. A marked volume without an entry means that the member was removed
        // externally, so its data is unusable.
        bool wasTakenOut = member.Volume is { MarkedFor: not 0 };
        if (wasTakenOut)
            return AbortJoin(member, "It was removed from the member list while it was joining.");

        if (IsTooMany(context))
            return AbortJoin(member, "It is no longer needed to reach spec.replicas.");

        if (member.Pod is { IsTerminating: true } or { Inspection: not null })
            return null;
        if (member.Pod is { } pod)
        {
            return new ClusterAction.DeletePod(
                member.Name, pod.Uid, pod.Version, "The member has not been added to the cluster yet.");
        }

        if (member.Volume is null)
            return new ClusterAction.CreateVolume(member.Name, "The member is new.");

        bool isCalm = context.Learner is null && context.Quorum.AreAllHealthy && context.DoViewsAgree &&
            !context.HasAlarm(AlarmKind.Corrupt) && !context.Voters.Any(voter => voter.Pod is { IsTerminating: true });
        return isCalm ? new ClusterAction.AddLearner(member.Name, member.Record.Reason) : null;
    }

    private static ClusterAction? Pod(PlanContext context, MemberContext member)
    {
        bool isFirstStart = !member.HadData && member.Volume!.MarkedFor == 0;
        if (member.Pod is null)
        {
            ClusterAction.CreatePod create = isFirstStart
                ? new ClusterAction.CreatePod(
                    member.Name, PodStart.JoinCluster, context.InitialCluster(), "The member was added as a learner.")
                : new ClusterAction.CreatePod(member.Name, PodStart.Resume, "", "The member has its data but no pod.");
            AvoidedPlaces? taken =
                isFirstStart && context.Desired.NeedsOwnNodes ? VacancyRules.FullNodes(context) : null;
            return create with { Avoids = PlacementRules.PlacesToAvoid(context) ?? taken };
        }

        if (member.Pod.IsTerminating)
            return context.Wait($"pod {member.Name} to terminate");

        // The pod's --initial-cluster is fixed. If the membership changes before its first start, it can never join.
        bool isMisled = isFirstStart && member.Answer is null && member.Pod.ReadySince is null &&
            member.Pod.InitialCluster.Length > 0 && member.Pod.InitialCluster != context.InitialCluster();
        return isMisled
            ? new ClusterAction.DeletePod(
                member.Name, member.Pod.Uid, member.Pod.Version, "The member list changed before it could join.")
            : null;
    }

    private static ClusterAction? Learner(PlanContext context, MemberContext member)
    {
        if (IsTooMany(context))
        {
            const string Why = "It is no longer needed to reach spec.replicas.";
            return member.Volume!.MarkedFor == 0
                ? AbortJoin(member, Why)
                : new ClusterAction.EnterPhase(member.Name, MemberPhase.Leaving, Why);
        }

        if (member.Answer is { } answer && IsOfThisCluster(context, member, answer))
        {
            if (MarkVolume(context, member) is { } mark)
                return mark;
            if (HasCaughtUp(context, member))
                return Promote(context, member);
        }

        return context.Wait(
            $"{member.Name} to catch up with the leader{member.ProblemSuffix}{RoomAdvice(context, member)}");
    }

    /// <summary>If every node already has a member, the replacement of a serving member has nowhere to run.</summary>
    private static string RoomAdvice(PlanContext context, MemberContext member) =>
        member.Pod is { Problem: PodProblem.Unschedulable } &&
        context.Members.FirstOrDefault(other => other is { HasFailed: true, IsHealthy: true }) is { } old &&
        context.CanSpare(old)
            ? $". If it needs the node of {old.Name}, add a node or delete the pod {old.Name}"
            : "";

    private static bool HasCaughtUp(PlanContext context, MemberContext member) =>
        member.Answer is { CaughtUpObservations: >= ObservationsRequired } answer &&
        IsOfThisCluster(context, member, answer);

    /// <summary>Promotion may raise the quorum size, so enough voters must be healthy, counting the new one. Returns
    /// null while a voter disagrees about the membership, so that the repair rules can handle that voter.</summary>
    private static ClusterAction? Promote(PlanContext context, MemberContext member)
    {
        if (!context.DoViewsAgree)
            return null;

        var after = new Quorum(context.Quorum.Voters + 1, context.Quorum.Healthy + 1);
        return after.Holds
            ? new ClusterAction.Promote(member.Name, member.Entry!.Id, "It has caught up with the leader.")
            : context.Wait("more voters to become healthy");
    }

    private static ClusterAction? Voter(PlanContext context, MemberContext member)
    {
        if (member.Answer is not { } answer || !IsOfThisCluster(context, member, answer))
        {
            // The member is a voter but does not respond correctly. Mark it Ready so that the repair rules apply to it.
            return Finish(member);
        }

        // A promotion is complete only when every member has applied it; until then some use the old configuration.
        if (answer.IsLearner || !context.DoViewsAgree)
            return null;
        return (ClusterAction?)MarkVolume(context, member) ?? Finish(member);
    }

    private static ClusterAction.EnterPhase Finish(MemberContext member) =>
        new(member.Name, MemberPhase.Ready, "It joined as a voter.") { IsEndOfJoining = true };

    private static ClusterAction.MarkVolume? MarkVolume(PlanContext context, MemberContext member) =>
        member.Volume!.MarkedFor == 0
            ? new ClusterAction.MarkVolume(
                member.Name, member.Volume.Uid, context.Observed.Record.ClusterId, "It now holds the cluster's data.")
            : null;

    private static bool IsTooMany(PlanContext context) => context.StayingCount > context.Desired.Replicas;

    private static bool IsOfThisCluster(PlanContext context, MemberContext member, ObservedMemberStatus answer) =>
        answer.ClusterId == context.Observed.Record.ClusterId && answer.Id == member.Entry!.Id;

    /// <summary>A member that has data and is not listed as a learner may have been promoted already.</summary>
    internal static ClusterAction.EnterPhase AbortJoin(MemberContext member, string why)
    {
        bool mayHaveVoted = member.IsVoter || member is { Entry: null, Volume.MarkedFor: not 0 };
        return new(member.Name, MemberPhase.Replacing, why)
        {
            Cause = mayHaveVoted ? ReplacementCause.BadData : ReplacementCause.JoinAborted,
        };
    }
}
