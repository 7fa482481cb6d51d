namespace Kv.Operator.Planning.Rules;

/// <summary>Performs a rolling update, one member at a time. The leader goes last, after transferring leadership to an
/// updated member. The first member is a canary: the update continues only once it is healthy.</summary>
public static class RollingUpdateRules
{
    /// <summary>A rolling update never changes the membership. A change since the last restart is therefore external,
    /// or a bug in the new version.</summary>
    public static ClusterAction? CompareMembers(PlanContext scene)
    {
        string before = scene.Observed.Record.MembersBeforeRoll;
        if (before.Length == 0 || before == ClusterRecord.FormatRoll(scene.Desired.Template, scene.MembersNow()))
            return null;

        string[] then = before.Split(' ')[1..];
        string[] now = scene.MembersNow().Split(' ');
        string come = string.Join(", ", now.Except(then));
        string gone = string.Join(", ", then.Except(now));
        return new ClusterAction.Blocked(
            Obstacle.MembersChanged,
            "The member list was changed outside the operator during a rolling update (added: " +
            $"{(come.Length == 0 ? "none" : come)}; removed: {(gone.Length == 0 ? "none" : gone)}). " +
            "To continue, undo that change, or change the pod settings in the spec again.");
    }

    /// <summary>Whether the membership saved for a rolling update can be discarded.</summary>
    internal static bool IsRollOver(PlanContext scene)
    {
        string before = scene.Observed.Record.MembersBeforeRoll;
        bool isOfAnother = !before.StartsWith(scene.Desired.Template + " ", StringComparison.Ordinal);
        bool isDone = scene.Observed.Members is not null &&
            scene.Ready.All(member => member is { IsUpdated: true, IsHealthy: true }) &&
            before == ClusterRecord.FormatRoll(scene.Desired.Template, scene.MembersNow());
        return before.Length > 0 && (isOfAnother || isDone);
    }

    public static ClusterAction? Roll(PlanContext scene)
    {
        MemberContext[] outdated = [.. scene.Ready.Where(member => member.IsOutdated)];
        if (outdated.Length == 0)
            return null;
        if (!scene.DoViewsAgree)
            return scene.Wait("all voters to agree on the member list");
        if (scene.Ready.FirstOrDefault(member => !IsStable(scene, member)) is { } young)
            return Settle(scene, young);

        MemberContext next = outdated
            .OrderBy(member => member.IsLeader)
            .ThenByDescending(member => member.Record.Serial)
            .First();
        return Restart(scene, next, "Its settings are outdated.");
    }

    /// <summary>Restarts a healthy member if the quorum rules allow stopping it.</summary>
    internal static ClusterAction Restart(PlanContext scene, MemberContext member, string why)
    {
        if (!scene.Quorum.AllowsStopOf(member.IsHealthy))
        {
            return new ClusterAction.Blocked(
                Obstacle.QuorumAtRisk,
                $"{member.Name} cannot be restarted without losing quorum. Repair the unhealthy members first.");
        }

        return RemovalRules.MoveLeaderFrom(scene, member, "The current leader is about to be restarted.")
            ?? new ClusterAction.RestartPod(member.Name, member.Pod!.Uid, member.Pod.Version, why)
            {
                RollsTo = member.IsOutdated ? scene.Desired.Template : "",
                MembersNow = scene.MembersNow(),
            };
    }

    private static bool IsStable(PlanContext scene, MemberContext member) =>
        member.IsOutdated || (member.Pod is { IsTerminating: false, ReadySince: { } since } &&
            scene.Now - since >= scene.Desired.Times.StableBeforeNext);

    private static ClusterAction Settle(PlanContext scene, MemberContext member)
    {
        bool isStalled = member.Pod is { IsTerminating: false, ReadySince: null } pod &&
            scene.Now - pod.CreatedAt >= scene.Desired.Times.RollDeadline;
        return isStalled
            ? new ClusterAction.Blocked(
                Obstacle.RolloutStalled,
                $"{member.Name} did not become ready with the new settings{member.ProblemSuffix}. " +
                "Fix or revert the change to the spec.")
            : scene.Wait($"{member.Name} to stay ready with the new settings");
    }
}
