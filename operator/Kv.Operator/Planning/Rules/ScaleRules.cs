namespace Kv.Operator.Planning.Rules;

/// <summary>Adds or removes one member when no other change is in progress.</summary>
public static class ScaleRules
{
    /// <summary>When scaling down, removes unhealthy members first instead of repairing them.</summary>
    public static ClusterAction? RemoveUnhealthy(PlanContext scene)
    {
        // A resumed claim may belong to a member that left long ago. It must not push out one that is still starting.
        int former = scene.Ready.Count(member => member is { Entry: null, Volume.IsResumed: true });
        bool isTooMany = scene.StayingCount - former > scene.Desired.Replicas;
        MemberContext? sick = scene.Ready
            .Where(member => member is { IsHealthy: false, Entry: not null })
            .MaxBy(member => member.Record.Serial);
        return isTooMany && sick is not null && scene.CanSpare(sick)
            ? Leave(sick, "The cluster is scaling down, and this member is unhealthy.")
            : null;
    }

    /// <summary>If the cluster cannot tolerate a stopped member, or one of its voters is waiting to be replaced, a
    /// pending scale-up runs before any restarts.</summary>
    public static ClusterAction? GrowToSafety(PlanContext scene) =>
        scene.Quorum.ToleratesOneStop && !scene.Members.Any(member => RemovalRules.AwaitsReplacement(scene, member))
            ? null
            : Grow(scene);

    public static ClusterAction? Scale(PlanContext scene) => Grow(scene) ?? Shrink(scene);

    private static ClusterAction? Grow(PlanContext scene)
    {
        bool isJoining = scene.Members.Any(member => member.Record.Phase == MemberPhase.Joining);
        if (isJoining || scene.StayingCount >= scene.Desired.Replicas)
            return null;
        if (!scene.Quorum.AreAllHealthy)
            return scene.Wait("all voters to become healthy");

        int serial = scene.NextFreeSerial();
        return new ClusterAction.Join(
            scene.Desired.MemberName(serial),
            serial,
            IsSeed: false,
            $"spec.replicas is {scene.Desired.Replicas}, and the member count is {scene.StayingCount}.");
    }

    private static ClusterAction? Shrink(PlanContext scene)
    {
        if (scene.StayingCount <= scene.Desired.Replicas)
            return null;

        // Remove from the most crowded zone and node to keep the spread even. Otherwise the spread constraint could
        // keep a crowded zone's pods from being rescheduled there.
        MemberContext victim = scene.Ready
            .OrderBy(member => member.IsLeader)
            .ThenByDescending(member => CountColocated(scene, member, pod => pod.Zone))
            .ThenByDescending(member => CountColocated(scene, member, pod => pod.Node))
            .ThenByDescending(member => member.Record.Serial)
            .First();
        return scene.CanSpare(victim)
            ? Leave(victim, $"spec.replicas is {scene.Desired.Replicas}, and the member count is {scene.StayingCount}.")
            : scene.Wait("more voters to become healthy");
    }

    /// <summary>The number of members in the same zone or node as this one, including itself; 0 if its location is
    /// unknown.</summary>
    private static int CountColocated(PlanContext scene, MemberContext member, Func<ObservedPod, string> placeOf)
    {
        string place = member.Pod is { } pod ? placeOf(pod) : "";
        return place.Length == 0
            ? 0
            : scene.Ready.Count(other => other.Pod is { } its && placeOf(its) == place);
    }

    private static ClusterAction.EnterPhase Leave(MemberContext member, string why) =>
        new(member.Name, MemberPhase.Leaving, why);
}
