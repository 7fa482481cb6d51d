using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Moves a member off a node or zone whose loss would cost the quorum. A move is a replacement: the new member
/// votes before the old one is removed. It therefore works with volumes that are tied to a node or zone, stops no
/// voter, and can be cancelled at any time.</summary>
public static class PlacementRules
{
    /// <summary>Starts to move a member off a node or zone whose loss would cost the quorum, by marking the member as
    /// one to replace. The scaling rules then add its replacement in a better place. Returns null if the cluster is not
    /// healthy and settled, if the risk has not lasted long enough, or if no move would help.</summary>
    public static ClusterAction? Move(PlanContext context)
    {
        bool isCalm = !context.IsAdopting && context.Quorum.AreAllHealthy && context.DoViewsAgree;
        if (!isCalm)
            return null;
        bool isDue = context.Now >= NextMoveAt(context);
        if (!isDue || Placement.Of(context)?.BestToMove() is not { } member)
            return null;
        return new ClusterAction.EnterPhase(
            member.Name,
            MemberPhase.Replacing,
            $"It moves away from the node {member.Place!.Node}, so that the loss of one node or zone does not cost " +
            "the quorum.")
        { Cause = ReplacementCause.Placement };
    }

    /// <summary>Cancels the move of a member to another node if the move cannot succeed or delays a repair, and keeps
    /// the old member. The joining rules then find one member too many, and remove the new member. Returns null if no
    /// move should be cancelled, or if the new member already votes.</summary>
    public static ClusterAction? Cancel(PlanContext context)
    {
        if (MoverOf(context) is not { } member || context.Joiner is { IsVoter: true })
            return null;
        return WhyCancel(context, member) is { } why
            ? new ClusterAction.EnterPhase(member.Name, MemberPhase.Ready, $"Its move was cancelled, because {why}.")
            : null;
    }

    /// <summary>The nodes and zones that the replacement of a moving member must avoid. Returns null if no move is in
    /// progress, or if no better place is known.</summary>
    internal static AvoidedPlaces? PlacesToAvoid(PlanContext context) =>
        MoverOf(context) is { } member ? Placement.Of(context)?.PlacesToAvoid(member) : null;

    /// <summary>The earliest time at which a member may be moved to a safer node or zone, or null if the status does
    /// not yet report that the placement puts the quorum at risk. Each new pod postpones the move, because the next
    /// step of a node drain may change the placement again. A cancelled move postpones the next move too.</summary>
    internal static DateTimeOffset? NextMoveAt(PlanContext context)
    {
        if (context.Observed.AtRiskSince is not { } reported)
            return null;
        PlanTimeouts times = context.Desired.Times;
        DateTimeOffset settled =
            context.Ready.Select(member => member.Pod?.CreatedAt ?? reported).Append(reported).Max() + times.MoveAfter;
        DateTimeOffset? retry = context.Observed.Record.MoveFailedAt + times.BetweenMoves;
        return retry > settled ? retry : settled;
    }

    /// <summary>The member that is being moved to another node and whose replacement has not joined yet, or null if
    /// there is none.</summary>
    private static MemberContext? MoverOf(PlanContext context) =>
        context.IsComplete
            ? null
            : context.Members.FirstOrDefault(member => member is { IsMoving: true, IsVoter: true });

    /// <summary>Returns the reason to cancel the member's move to another node, as a clause for a status message, or
    /// null if the move may go on.</summary>
    private static string? WhyCancel(PlanContext context, MemberContext member)
    {
        PlanTimeouts times = context.Desired.Times;
        bool NeedsRepair(MemberContext each) =>
            !each.HasData || context.Now - each.Record.SilentSince >= times.SilentBeforeRestart;
        if (context.Ready.Append(member).FirstOrDefault(NeedsRepair) is { } unhealthy)
            return $"{unhealthy.Name} needs repair";
        if (context.HasAlarm(AlarmKind.Corrupt))
            return "a member has a CORRUPT alarm";

        // The joiner is the new member that is to take over from the moved member, and the age is that of the move.
        MemberContext? joiner = context.Joiner;
        TimeSpan age = context.Now - member.Record.Since;
        if (age >= times.LearnerDeadline && joiner is not { Pod.IsAdvancing: true })
            return "its replacement did not catch up in time";
        if (age >= times.MoveStartDeadline && joiner is not ({ Entry.HasStarted: true } or { Pod.StartedAt: not null }))
            return $"its replacement did not start in time{joiner?.ProblemSuffix}";

        if (context.Observed.UsableNodes is null || Placement.Of(context) is not { } placement)
            return null;
        if (joiner?.Place is { } place)
            return placement.Improves(member, place) ? null : $"the node {place.Node} of its replacement is no better";
        return placement.CanImprove(member) ? null : "no better node is left";
    }
}
