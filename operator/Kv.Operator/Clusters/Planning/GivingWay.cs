using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;

namespace Kv.Operator.Clusters.Planning;

/// <summary>Evaluates the rules of <see cref="ClusterPlan"/> so that an action which the API server refuses holds up no
/// work that is safe without it. Until its retry is due, a refused action is passed over, and the later rules are
/// evaluated. Three things keep that safe:
///
/// First, a rule that waits still ends the plan. A refused action has changed nothing, so the later rules see that its
/// work is undone. If a member's pod is refused, for example, then "repair" waits for that member, and so no planned
/// change begins.
///
/// Second, some rules guard the later rules with their own action (<see cref="PlanRule.IsBarrier"/>). A refusal of such
/// an action ends the plan.
///
/// Third, the refused action may have been meant to prepare the cluster for the stop of a member, as adding a member
/// does. So an action that stops a serving member has to pass a stricter check than usual.</summary>
internal static class GivingWay
{
    /// <summary>Returns the first action of the rules that the API server has not refused. The result is the retry of a
    /// refused action instead if that retry is due, or if nothing else can be done.</summary>
    /// <param name="rules">The rules in their order. The last rule must always return an action.</param>
    public static Decision Decide(IEnumerable<PlanRule> rules, PlanContext context)
    {
        List<(PlanRule Rule, RefusedAction Refusal, ClusterAction Retry)> passedOver = [];
        Decision? next = null;
        foreach (PlanRule rule in rules)
        {
            ClusterAction? action = rule.Evaluate(context);

            // A rule that serves several members may have an action for another member, so the rule is asked again.
            PlanContext remaining = context;
            while (action is not null && remaining.RefusalOf(action) is { } refusal)
            {
                if (!passedOver.Exists(each => each.Refusal == refusal))
                    passedOver.Add((rule, refusal, action));
                remaining = remaining.PassingOver(refusal);
                ClusterAction? other = rule.Evaluate(remaining);
                action = other is null || remaining.IsPassedOver(other) ? null : other;
            }

            if (action is not null)
                next = new Decision(rule, action);
            if (action is not null || (rule.IsBarrier && remaining != context))
                break;
        }

        if (passedOver is [])
            return next!;

        RefusedAction[] refusals = [.. passedOver.Select(each => each.Refusal)];
        (PlanRule oldestRule, RefusedAction oldest, ClusterAction retry) = passedOver.MinBy(each => each.Refusal.At);
        bool isRetryDue = context.Now - oldest.At >= context.Desired.Times.BetweenRefusals;
        if (!isRetryDue && next is { Action.IsPassive: false } && IsSafe(next.Action, refusals, context))
            return next with { Refusals = refusals };

        return new Decision(oldestRule, retry)
        {
            Refusals = refusals,
            LaterProblem = next?.Action as ClusterAction.Blocked,
        };
    }

    /// <summary>Whether an action may run although the given actions, which come earlier in the plan, are undone.
    /// </summary>
    private static bool IsSafe(ClusterAction action, RefusedAction[] refusals, PlanContext context)
    {
        // A request for a certain leader that cannot be removed would undo the transfer in the next pass. The
        // leadership would then move back and forth, and each move pauses the writes.
        if (action is ClusterAction.MoveLeader)
            return !refusals.Any(refusal => refusal.Action is ClusterAction.DropRequest);

        // A full store refuses all writes, so a restart or a defragmentation that makes room costs no write.
        bool isFull = context.HasAlarm(AlarmKind.NoSpace) || context.Observed.Answers.All(each => each.IsMemoryFull);
        if (isFull && action is ClusterAction.RestartPod or ClusterAction.Defragment)
            return true;

        string? stopped = MemberStoppedBy(action);
        MemberEntry? entry = context.Observed.Members?.FirstOrDefault(each => each.Member == stopped);
        if (entry is null || !context.IsHealthy(entry))
            return true;

        // If the cluster has all its members and each of them serves, no refused action could have made the stop safer.
        // Otherwise the other members must be a quorum by themselves.
        if (context.IsComplete && context.Ready.All(ServesClients))
            return true;
        return context.Ready.Count(other => other.Name != stopped && ServesClients(other)) >= context.Quorum.Size;
    }

    /// <summary>Returns the member that the action takes out of service, for a moment or for good; null if there is
    /// none.</summary>
    private static string? MemberStoppedBy(ClusterAction action) => action switch
    {
        ClusterAction.RestartPod restart => restart.Member,
        ClusterAction.DeletePod delete => delete.Member,
        ClusterAction.Remove remove => remove.Member,
        ClusterAction.EnterPhase { Phase: MemberPhase.Leaving } leave => leave.Member,
        ClusterAction.Defragment defragment => defragment.Member,
        _ => null,
    };

    /// <summary>Whether a member is a healthy voter with an intact volume, to which the client Service leads.</summary>
    private static bool ServesClients(MemberContext member) =>
        member is { IsSound: true, Pod: { IsTerminating: false, IsOpenToClients: true } };
}
