using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Adds or removes one member when no other change is in progress.</summary>
public static class ScaleRules
{
    /// <summary>When scaling down, removes unhealthy members first instead of repairing them.</summary>
    public static ClusterAction? RemoveUnhealthy(PlanContext context)
    {
        // A resumed claim may belong to a member that left long ago. It must not push out one that is still starting.
        int former = context.Ready.Count(member => member is { Entry: null, Volume.IsResumed: true });
        bool isTooMany = context.StayingCount - former > context.Desired.Replicas;
        MemberContext? unhealthy = context.Ready
            .Where(member => member is { IsHealthy: false, Entry: not null })
            .MaxBy(member => member.Record.Serial);
        return isTooMany && unhealthy is not null && context.CanSpare(unhealthy)
            ? Leave(unhealthy, "The cluster is scaling down, and this member is unhealthy.")
            : null;
    }

    /// <summary>If the cluster cannot tolerate a stopped member, or one of its voters is waiting to be replaced, a
    /// pending scale-up runs before any restarts.</summary>
    public static ClusterAction? GrowToSafety(PlanContext context) =>
        context.Quorum.ToleratesOneStop
            && !context.Members.Any(member => RemovalRules.AwaitsReplacement(context, member))
            ? null
            : Grow(context);

    public static ClusterAction? Scale(PlanContext context) => Grow(context) ?? Shrink(context);

    private static ClusterAction? Grow(PlanContext context)
    {
        bool isJoining = context.Members.Any(member => member.Record.Phase == MemberPhase.Joining);
        if (isJoining || context.StayingCount >= context.Desired.Replicas)
            return null;
        if (!context.Quorum.AreAllHealthy)
            return context.Wait("all voters to become healthy");

        int serial = context.NextFreeSerial();
        return new ClusterAction.Join(
            context.Desired.MemberName(serial),
            serial,
            IsSeed: false,
            $"spec.replicas is {context.Desired.Replicas}, and the member count is {context.StayingCount}.")
        {
            RollsTo = context.Rollout.TriesNewVolume ? context.Desired.Template : null,
        };
    }

    private static ClusterAction? Shrink(PlanContext context)
    {
        if (context.StayingCount <= context.Desired.Replicas)
            return null;

        // Remove from the most crowded zone and node to keep the spread even. Otherwise the spread constraint could
        // keep a crowded zone's pods from being rescheduled there.
        MemberContext victim = context.Ready
            .OrderBy(member => member.IsLeader)
            .ThenByDescending(member => CountColocated(context, member, pod => pod.Zone))
            .ThenByDescending(member => CountColocated(context, member, pod => pod.Node))
            .ThenByDescending(member => member.Record.Serial)
            .First();
        return context.CanSpare(victim)
            ? Leave(
                victim, $"spec.replicas is {context.Desired.Replicas}, and the member count is {context.StayingCount}.")
            : context.Wait("more voters to become healthy");
    }

    /// <summary>The number of members in the same zone or node as this one, including itself; 0 if its location is
    /// unknown.</summary>
    private static int CountColocated(PlanContext context, MemberContext member, Func<ObservedPod, string> placeOf)
    {
        string place = member.Pod is { } pod ? placeOf(pod) : "";
        return place.Length == 0
            ? 0
            : context.Ready.Count(other => other.Pod is { } its && placeOf(its) == place);
    }

    private static ClusterAction.EnterPhase Leave(MemberContext member, string why) =>
        new(member.Name, MemberPhase.Leaving, why);
}
