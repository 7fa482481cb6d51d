namespace Kv.Operator.Planning.Rules;

/// <summary>Removes members that are leaving or being replaced: first from the member list, then the pod, the volume
/// and the record. Progress is derived from the phase, member list, pod and volume.
///
/// A member that serves is removed after its replacement votes. One that is down is removed first, because it raises
/// the quorum without contributing to it. In both cases its volume stays until the replacement votes.</summary>
public static class RemovalRules
{
    private const int LeaderMovesMax = 3;

    public static ClusterAction? Continue(PlanContext scene)
    {
        return Going(scene).Select(member => Continue(scene, member)).FirstOrDefault(action => action is not null);
    }

    /// <summary>Runs after repair, because repairing another member may unblock the removal.</summary>
    public static ClusterAction? ReportBlocked(PlanContext scene)
    {
        MemberContext? member =
            Going(scene).FirstOrDefault(member => member.Entry is not null && !AwaitsReplacement(scene, member));
        if (member is null)
            return null;
        return scene.DoViewsAgree
            ? new ClusterAction.Blocked(
                Obstacle.QuorumAtRisk,
                $"{member.Name} cannot be removed without losing quorum. Repair the unhealthy members first.")
            : scene.Wait($"all voters to agree on the member list before {member.Name} is removed");
    }

    /// <summary>Waits for a removed member's pod and volume to disappear. Runs after all member operations, because a
    /// pod on a lost node may never terminate and must not block them.</summary>
    public static ClusterAction? AwaitCleanup(PlanContext scene) => Going(scene).FirstOrDefault() switch
    {
        null => null,
        { Entry: not null } member => scene.Wait($"the replacement of {member.Name} to become a healthy voter"),
        { } member when !scene.DoViewsAgree => scene.Wait($"all members to see that {member.Name} was removed"),
        { Pod: not null } member => scene.Wait($"pod {member.Name} to terminate"),
        { } member => scene.Wait($"the volume of {member.Name} to be deleted"),
    };

    /// <summary>Whether the member must keep its vote until another member has joined.</summary>
    internal static bool AwaitsReplacement(PlanContext scene, MemberContext member)
    {
        if (member is not { Record.Phase: MemberPhase.Replacing, IsVoter: true })
            return false;
        if (member.IsMoving && !scene.IsComplete)
            return true;

        // Without a volume, its pod cannot come back. A cluster of two would lose quorum when that pod ends.
        bool isEnding = member is { HasData: false, Pod.IsTerminating: true } && scene.CanSpare(member);
        int others = scene.Members.Count(other => other != member &&
            other is { IsHealthy: true, Record.Phase: MemberPhase.Ready or MemberPhase.Replacing });
        bool isReplaced = others >= scene.Desired.Replicas && scene.Ready.Any(other => other.IsSound);
        return member.IsServing && !isEnding && !isReplaced;
    }

    private static IEnumerable<MemberContext> Going(PlanContext scene) =>
        scene.Members.Where(member => member.Record.Phase is MemberPhase.Leaving or MemberPhase.Replacing);

    private static ClusterAction? Continue(PlanContext scene, MemberContext member)
    {
        if (member.Entry is { } entry)
            return FromCluster(scene, member, entry);

        // Wait until all voters have applied the removal. A lagging voter could still report the member as present.
        return scene.DoViewsAgree ? Remains(scene, member) : null;
    }

    private static ClusterAction? FromCluster(PlanContext scene, MemberContext member, MemberEntry entry)
    {
        if (IsWantedAgain(scene, member))
        {
            return new ClusterAction.EnterPhase(
                member.Name, MemberPhase.Ready, "It is needed again to reach spec.replicas.");
        }

        if (!scene.DoViewsAgree || AwaitsReplacement(scene, member))
            return null;

        bool isAllowed = entry.IsLearner || (member.Record.Phase == MemberPhase.Leaving && member.HasData
            ? scene.CanSpare(member)
            : scene.Quorum.AllowsRemovalOf(member.IsHealthy));
        if (!isAllowed || (!entry.IsLearner && !OutlastsEndingPods(scene, member)))
            return null;

        return MoveLeaderFrom(scene, member, "The current leader is about to be removed.")
            ?? new ClusterAction.Remove(member.Name, entry.Id, member.Record.Reason);
    }

    /// <summary>A terminating pod still serves, but the remaining voters must not need it for their quorum.</summary>
    private static bool OutlastsEndingPods(PlanContext scene, MemberContext member)
    {
        int lost = scene.Voters.Count(
            each => each.IsHealthy && (each == member || each.Pod is { IsTerminating: true }));
        return new Quorum(scene.Quorum.Voters - 1, scene.Quorum.Healthy - lost).Holds;
    }

    /// <summary>Transfers leadership away from a member that is about to stop. After a few failed attempts, the
    /// transfer is skipped.</summary>
    internal static ClusterAction? MoveLeaderFrom(PlanContext scene, MemberContext member, string why)
    {
        if (!member.IsLeader || !member.IsHealthy || scene.Observed.LeaderMoveFailures >= LeaderMovesMax)
            return null;

        MemberContext? heir = scene.Voters
            .Where(other => other != member && other is { IsHealthy: true, Record.Phase: MemberPhase.Ready })
            .OrderBy(other => other.IsOutdated)
            .ThenBy(other => scene.LagOf(other.Answer!))
            .ThenBy(other => other.Record.Serial)
            .FirstOrDefault();
        return heir is null ? null : new ClusterAction.MoveLeader(member.Name, heir.Name, heir.Entry!.Id, why);
    }

    private static ClusterAction? Remains(PlanContext scene, MemberContext member)
    {
        if (member.Volume is { IsRetained: false, IsTerminating: false } kept && WhyKeep(scene, member) is { } why)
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
                scene.Desired.WhenScaled == VolumeRetentionPolicy.Retain;
            if (volume.IsTerminating || (!isKept && MayBeNeeded(scene, member)))
                return null;
            return isKept
                ? new ClusterAction.RetainVolume(
                    member.Name, volume.Uid, "spec.storage.retention.whenScaled is Retain.")
                : new ClusterAction.DeleteVolume(member.Name, volume.Uid, volume.Version, "The member was removed.");
        }

        return new ClusterAction.Forget(member.Name, "Its removal is complete.");
    }

    /// <summary>Whether the remaining members are too few to make a removed member's data unnecessary.</summary>
    private static bool MayBeNeeded(PlanContext scene, MemberContext member)
    {
        if (member.Record.Cause == ReplacementCause.JoinAborted)
            return false;
        int sound = scene.Ready.Count(other => other.IsSound);
        return member.Record.Phase == MemberPhase.Replacing
            ? sound < scene.Desired.Replicas
            : !new Quorum(scene.Quorum.Voters, sound + scene.Others.Count(scene.IsHealthy)).Holds;
    }

    /// <summary>Whether the user scaled up again before this member was removed.</summary>
    private static bool IsWantedAgain(PlanContext scene, MemberContext member)
    {
        return member is { Record.Phase: MemberPhase.Leaving, IsHealthy: true } &&
            scene.StayingCount < scene.Desired.Replicas;
    }

    /// <summary>Why a removed member's volume is kept regardless of the retention policy; null if it is not.</summary>
    private static string? WhyKeep(PlanContext scene, MemberContext member) => member switch
    {
        _ when member.Volume!.HoldsOtherThan(scene.Observed.Record.ClusterId) => "It holds another cluster's data.",
        { Pod.NodeDownSince: not null } => "Its node is down, and its data may be intact.",
        { Record.Cause: ReplacementCause.Unhealthy } => "Nothing shows that its data is damaged.",
        { Record: { Phase: MemberPhase.Replacing, Cause: null }, Volume.MarkedFor: not 0 } =>
            "The cause of its replacement was not recorded.",
        { Pod.HasExternalFault: true, Volume.MarkedFor: not 0, HasFailed: true } =>
            "The member did not fail because of its data.",
        { Volume.IsResumed: true, Record.Phase: MemberPhase.Replacing, IsMoving: false } =>
            "An earlier KvCluster had retained it.",
        _ => null,
    };
}
