using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Adds one member: creates its volume, adds it as a learner, starts its pod, and promotes it once it has
/// caught up. A learner does not affect the quorum while it copies the data.</summary>
public static class JoiningRules
{
    /// <summary>A learner is promoted to a voter once it has been caught up with the leader in this many observations
    /// in a row.</summary>
    private const int ObservationsRequired = 2;

    /// <summary>Takes the next step for the member that is joining, or aborts a join that cannot succeed. Returns null
    /// if no member is joining, or if a later rule must first fix another problem.</summary>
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

        // The learner's deadlines are checked before any step that waits, because a pod on a lost node never
        // terminates, and a learner that stays blocks other repairs.
        bool isLate = member.IsLearner && context.Now - member.Record.Since >= context.Desired.Times.LearnerDeadline;
        if (isLate && member.Pod is not { IsAdvancing: true } && !HasCaughtUp(context, member))
            return AbortJoin(member, "It did not catch up with the leader in time.");
        if (member is { IsLearner: true, HasNodeTimedOut: true } && !HasCaughtUp(context, member))
            return AbortJoin(member, "Its node went down before it finished joining.");

        if (member.Volume is null)
            return new ClusterAction.CreateVolume(member.Name, "The member is new.");
        bool isBeingDeleted = member.Volume.IsTerminating || member.Pod is { IsTerminating: true };

        // A member that already votes finishes its join even if its volume or pod is being deleted, because the repair
        // rules handle both cases.
        if (member.IsVoter && isBeingDeleted)
            return ContinueAsVoter(context, member);
        if (member.Volume.IsTerminating)
            return ReattachRules.Unmount(context, member);

        if (EnsurePod(context, member) is { } podStep)
            return podStep;
        return member.IsLearner ? ContinueAsLearner(context, member) : ContinueAsVoter(context, member);
    }

    /// <summary>Labels the pod of a healthy voter that has finished joining, so that the client Service sends clients
    /// to it. A new member's pod lacks that label, because clients must not reach a learner. Returns null if no such
    /// pod lacks the label.</summary>
    public static ClusterAction? OpenToClients(PlanContext context)
    {
        IEnumerable<MemberContext> unlabelled = context.Ready.Where(member =>
            member is { IsHealthy: true, Pod: { IsTerminating: false, IsOpenToClients: false } });
        return context.FirstOf(unlabelled.Select(member =>
            new ClusterAction.OpenToClients(member.Name, member.Pod!.Uid, "It is a healthy voter.")));
    }

    /// <summary>Waits for a member whose pod is not ready, or returns null if all pods are ready. Such a member can
    /// answer the operator and look healthy, but the client Service does not send it any clients.</summary>
    public static ClusterAction? AwaitReadiness(PlanContext context) =>
        context.Ready.FirstOrDefault(member => member.Pod is { ReadySince: null }) is { } member
            ? context.Wait($"pod {member.Name} to become ready and join the client Service{member.ProblemSuffix}")
            : null;

    /// <summary>Reports why a joining member cannot take its next step, if no earlier rule has found anything to fix.
    /// Returns null if no member is joining.</summary>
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

    /// <summary>Takes the next step for a joining member that is not in the member list yet: creates its volume, and
    /// then adds it as a learner. Returns null if another problem must be fixed first, so that later rules can fix that
    /// problem.</summary>
    private static ClusterAction? BeforeAdding(PlanContext context, MemberContext member)
    {
        // etcd's member list is authoritative. A volume's claim is marked with the cluster ID only after its member was
        // in that list. So a marked volume means that something other than the operator has removed the member, whose
        // data is now unusable.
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

        return MayAddLearner(context) ? new ClusterAction.AddLearner(member.Name, member.Record.Reason) : null;
    }

    /// <summary>Whether the cluster has no learner yet, and is stable enough for a change of its membership.</summary>
    private static bool MayAddLearner(PlanContext context)
    {
        if (context.Learner is not null)
            return false;
        if (!context.Quorum.AreAllHealthy || !context.DoViewsAgree || context.HasAlarm(AlarmKind.Corrupt))
            return false;
        return !context.Voters.Any(voter => voter.Pod is { IsTerminating: true });
    }

    /// <summary>Creates the joining member's pod, or replaces a pod that can never join. Returns null if the member has
    /// a usable pod.</summary>
    private static ClusterAction? EnsurePod(PlanContext context, MemberContext member)
    {
        // A claim is annotated with the cluster ID (MarkedFor) once its member has data. Only a member that has never
        // had data starts with an initial member list.
        bool isFirstStart = !member.HadData && member.Volume!.MarkedFor == 0;
        if (member.Pod is null)
        {
            ClusterAction.CreatePod create = isFirstStart
                ? new ClusterAction.CreatePod(
                    member.Name, PodStart.JoinCluster, context.InitialCluster(), "The member was added as a learner.")
                : new ClusterAction.CreatePod(member.Name, PodStart.Resume, "", "The member has its data but no pod.");

            // If each member needs a node of its own, the new pod must keep off the nodes of the other members.
            AvoidedPlaces? fullNodes =
                isFirstStart && context.Desired.NeedsOwnNodes ? VacancyRules.FullNodes(context) : null;
            return create with { Avoids = PlacementRules.PlacesToAvoid(context) ?? fullNodes };
        }

        if (member.Pod.IsTerminating)
            return context.Wait($"pod {member.Name} to terminate");

        // A pod's --initial-cluster flag cannot change. If the membership changes before the member first starts, that
        // pod can never join, and must be created again.
        bool hasNeverStarted = isFirstStart && member.Answer is null && member.Pod.ReadySince is null;
        bool hasOldMemberList = hasNeverStarted &&
            member.Pod.InitialCluster.Length > 0 && member.Pod.InitialCluster != context.InitialCluster();
        return hasOldMemberList
            ? new ClusterAction.DeletePod(
                member.Name, member.Pod.Uid, member.Pod.Version, "The member list changed before it could join.")
            : null;
    }

    /// <summary>Takes the next step for a joining member that is a learner: annotates its claim with the cluster ID
    /// once the member answers, and promotes it to a voter once it has caught up. If spec.replicas was lowered
    /// meanwhile, the member is removed instead. Returns null while the promotion waits for the voters to agree on the
    /// member list.</summary>
    private static ClusterAction? ContinueAsLearner(PlanContext context, MemberContext member)
    {
        if (IsTooMany(context))
        {
            const string Why = "It is no longer needed to reach spec.replicas.";

            // A learner whose claim has no cluster ID yet has no data worth keeping. Any other learner leaves as in a
            // scale-down, so that the retention policy applies to its volume.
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

    /// <summary>Returns advice to append to the status message if the joining member's pod cannot be scheduled, and an
    /// empty string otherwise. If every node already has a member, the replacement of a member that still serves has
    /// nowhere to run. The advice is given only if the cluster can spare the old member.</summary>
    private static string RoomAdvice(PlanContext context, MemberContext member)
    {
        if (member.Pod is not { Problem: PodProblem.Unschedulable })
            return "";
        MemberContext? old = context.Members.FirstOrDefault(other => other is { HasFailed: true, IsHealthy: true });
        if (old is null || !context.CanSpare(old))
            return "";
        return $". If it needs the node of {old.Name}, add a node or delete the pod {old.Name}";
    }

    private static bool HasCaughtUp(PlanContext context, MemberContext member) =>
        member.Answer is { CaughtUpObservations: >= ObservationsRequired } answer &&
        IsOfThisCluster(context, member, answer);

    /// <summary>Promotes the learner to a voter. A promotion may raise the quorum size, so enough voters must be
    /// healthy, counting the new voter. Returns null while the voters disagree about the membership, so that the repair
    /// rules can handle the voter that lags.</summary>
    private static ClusterAction? Promote(PlanContext context, MemberContext member)
    {
        if (!context.DoViewsAgree)
            return null;

        var after = new Quorum(context.Quorum.Voters + 1, context.Quorum.Healthy + 1);
        return after.Holds
            ? new ClusterAction.Promote(member.Name, member.Entry!.Id, "It has caught up with the leader.")
            : context.Wait("more voters to become healthy");
    }

    /// <summary>Completes the join of a member that the member list already shows as a voter: annotates its claim with
    /// the cluster ID, and then puts the member in the phase Ready. Returns null while some member has not applied the
    /// promotion from learner to voter yet.</summary>
    private static ClusterAction? ContinueAsVoter(PlanContext context, MemberContext member)
    {
        if (member.Answer is not { } answer || !IsOfThisCluster(context, member, answer))
        {
            // The member is a voter but does not respond correctly. It enters the phase Ready anyway, because the
            // repair rules apply only to members in that phase.
            return Finish(member);
        }

        // A promotion is complete only when every member has applied it. Until then, some members still count the votes
        // with the old membership.
        if (answer.IsLearner || !context.DoViewsAgree)
            return null;
        return (ClusterAction?)MarkVolume(context, member) ?? Finish(member);
    }

    private static ClusterAction.EnterPhase Finish(MemberContext member) =>
        new(member.Name, MemberPhase.Ready, "It joined as a voter.") { IsEndOfJoining = true };

    /// <summary>Annotates the member's claim with the cluster ID, which records that the volume now holds this
    /// cluster's data. Returns null if the claim already has that annotation.</summary>
    private static ClusterAction.MarkVolume? MarkVolume(PlanContext context, MemberContext member) =>
        member.Volume!.MarkedFor == 0
            ? new ClusterAction.MarkVolume(
                member.Name, member.Volume.Uid, context.Observed.Record.ClusterId, "It now holds the cluster's data.")
            : null;

    /// <summary>Whether more members have joined or are joining than spec.replicas asks for.</summary>
    private static bool IsTooMany(PlanContext context) => context.StayingCount > context.Desired.Replicas;

    private static bool IsOfThisCluster(PlanContext context, MemberContext member, ObservedMemberStatus answer) =>
        answer.ClusterId == context.Observed.Record.ClusterId && answer.Id == member.Entry!.Id;

    /// <summary>Aborts the member's join by marking the member as one to replace, so that the removal rules remove it.
    /// A member that is a voter may have voted already, and so may a member that is missing from the member list
    /// although its claim is marked with the cluster ID. Such a member is recorded as a voter with bad data, whose
    /// volume stays until its replacement votes. Any other member is recorded as an aborted join.</summary>
    internal static ClusterAction.EnterPhase AbortJoin(MemberContext member, string why)
    {
        bool mayHaveVoted = member.IsVoter || member is { Entry: null, Volume.MarkedFor: not 0 };
        return new(member.Name, MemberPhase.Replacing, why)
        {
            Cause = mayHaveVoted ? ReplacementCause.BadData : ReplacementCause.JoinAborted,
        };
    }
}
