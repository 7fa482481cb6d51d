using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Adds or removes one member when no other change is in progress.</summary>
public static class ScaleRules
{
    /// <summary>During a scale-down, chooses an unhealthy member to leave, so that it need not be repaired. Returns
    /// null if the cluster has no surplus member, or no unhealthy member that it can spare.</summary>
    public static ClusterAction? RemoveUnhealthy(PlanContext context)
    {
        // Members that are not in the member list, and were only recorded from a claim of an earlier KvCluster, are not
        // counted. Such a member may have left long ago, and must not push out a real member that is still starting.
        int former = context.Ready.Count(member => member is { Entry: null, Volume.IsResumed: true });
        bool isTooMany = context.StayingCount - former > context.Desired.Replicas;
        MemberContext? unhealthy = context.Ready
            .Where(member => member is { IsHealthy: false, Entry: not null })
            .MaxBy(member => member.Record.Serial);
        return isTooMany && unhealthy is not null && context.CanSpare(unhealthy)
            ? Leave(unhealthy, "The cluster is scaling down, and this member is unhealthy.")
            : null;
    }

    /// <summary>Adds a member that spec.replicas asks for ahead of a rolling update, if the cluster cannot tolerate a
    /// stopped member or a voter is waiting to be replaced. Returns null otherwise, so that the update goes
    /// first.</summary>
    public static ClusterAction? GrowToSafety(PlanContext context)
    {
        bool isSafeToRestart = context.Quorum.ToleratesOneStop &&
            !context.Members.Any(member => RemovalRules.AwaitsReplacement(context, member));
        return isSafeToRestart ? null : Grow(context);
    }

    public static ClusterAction? Scale(PlanContext context) => Grow(context) ?? Shrink(context);

    /// <summary>Starts to add one member if the cluster has fewer than spec.replicas, by saving the new member in the
    /// status. Waits instead while a voter is unhealthy. Returns null if no member is missing, or if another member is
    /// still joining.</summary>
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
            // A new member normally gets pod settings that have already worked. It gets the spec's settings, although
            // they have failed, if the failure may have come from an old volume that tied its pod to the wrong nodes.
            RollsTo = context.Rollout.TriesNewVolume ? context.Desired.Template : null,
        };
    }

    /// <summary>Chooses one member to leave if the cluster has more than spec.replicas, and marks it for the removal
    /// rules. Waits instead if too few of the remaining voters are healthy. Returns null if the cluster has no surplus
    /// member.</summary>
    private static ClusterAction? Shrink(PlanContext context)
    {
        if (context.StayingCount <= context.Desired.Replicas)
            return null;

        // A follower from the most crowded zone and node leaves, so that the members stay evenly spread. Otherwise the
        // spread constraint could keep a crowded zone's pods from being rescheduled there.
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

    /// <summary>The number of members that share the given member's zone or node, including that member. The number is
    /// 0 if the member's location is unknown.</summary>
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
