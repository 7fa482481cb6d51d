using static Kv.Operator.Planning.ReplacementCause;

namespace Kv.Operator.Planning.Rules;

/// <summary>Diagnoses an unhealthy member and takes the mildest effective action: wait, restart or replace. An earlier
/// rule recreates missing pods. A member that is merely slow, or whose pod does not start, is left alone.
/// </summary>
public static class RepairRules
{
    public static ClusterAction? Repair(PlanContext scene)
    {
        MemberContext[] sick = [.. scene.Ready.Where(member => !member.IsHealthy || !member.HasData)];
        ClusterAction[] actions = [.. sick.Select(member => Repair(scene, member))];

        // Prefer acting on any member to waiting for another.
        return actions.FirstOrDefault(action => action is { IsPassive: false })
            ?? actions.FirstOrDefault(action => action is ClusterAction.Blocked)
            ?? actions.FirstOrDefault();
    }

    private static ClusterAction Repair(PlanContext scene, MemberContext member)
    {
        if (member.Entry is null)
            return Replace(member, BadData, "It was removed from the member list, but not by the operator.");
        if (member.IsLearner)
            return new ClusterAction.EnterPhase(member.Name, MemberPhase.Joining, "It is still a learner.");
        if (!member.HasData)
        {
            bool isSwapped = member.HasVolume; // nothing is known about the contents of the other volume
            return ReplaceIfAllowed(scene, member, isSwapped ? Unhealthy : BadData, DescribeDataLoss(member));
        }

        if (member.Pod is { NodeDownSince: not null })
            return OnDeadNode(scene, member);
        if (member.Pod is null or { IsTerminating: true })
            return scene.Wait($"pod {member.Name} to terminate and be recreated");
        if (CrashesAlone(scene, member))
        {
            return ReplaceIfAllowed(
                scene,
                member,
                member.Pod.ReportsBadData ? BadData : Unhealthy,
                $"It keeps crashing while other members run with the same settings{member.ProblemSuffix}.");
        }

        bool mayGrow = member.Pod.HasExternalFault && scene.Observed.ResizeRefusal is null;
        if (mayGrow && VolumeRules.GrowFirst(scene, member) is { } growing)
            return growing;
        if (IsCanary(scene, member))
            return Canary(scene, member);

        return Restart(scene, member);
    }

    /// <summary>A healthy member stays until its replacement votes. Any other is removed first, so the cluster must
    /// keep quorum without it.</summary>
    private static ClusterAction ReplaceIfAllowed(
        PlanContext scene, MemberContext member, ReplacementCause cause, string why)
    {
        return member.IsHealthy || scene.Quorum.AllowsRemovalOf(isHealthy: false)
            ? Replace(member, cause, why)
            : new ClusterAction.Blocked(
                Obstacle.QuorumAtRisk,
                $"{member.Name} cannot be replaced without losing quorum. {why} Repair the other members first.");
    }

    private static ClusterAction.EnterPhase Replace(MemberContext member, ReplacementCause cause, string why) =>
        new(member.Name, MemberPhase.Replacing, why) { Cause = cause };

    private static string DescribeDataLoss(MemberContext member) => member.Volume switch
    {
        null => "Its PersistentVolumeClaim is missing.",
        { IsTerminating: true } => "Its volume was deleted.",
        { IsLost: true } => "Its PersistentVolume is lost.",
        _ => "Its volume was replaced and no longer holds its data.",
    };

    /// <summary>A crash loop is blamed on the member only if the same template works on another member. Running out of
    /// memory never is.</summary>
    private static bool CrashesAlone(PlanContext scene, MemberContext member) =>
        member.Pod is { Trouble: PodProblem.Crashing, HasExternalFault: false } pod &&
        !member.IsOutdated && member.IsIdle && pod.Crashes >= scene.Desired.Times.CrashesMax &&
        scene.Ready.Any(other => other is { IsHealthy: true, IsOutdated: false } && other != member);

    /// <summary>Whether the member was healthy until an unfinished rolling update gave it the new template, which makes
    /// the template the suspect. A member that was already unhealthy is not a canary, because that would block its
    /// repair.</summary>
    private static bool IsCanary(PlanContext scene, MemberContext member) =>
        !member.IsOutdated && member.Record.RolledTo == scene.Desired.Template &&
        scene.Ready.Any(other => other.IsOutdated);

    private static ClusterAction Canary(PlanContext scene, MemberContext member)
    {
        bool isStalled = scene.Now - member.Pod!.CreatedAt >= scene.Desired.Times.RollDeadline;
        return isStalled
            ? new ClusterAction.Blocked(
                Obstacle.RolloutStalled,
                $"{member.Name} is unhealthy with the new settings{member.ProblemSuffix}. " +
                "The rolling update has stopped. Fix or revert the change to the spec.")
            : scene.Wait($"{member.Name} to become healthy with the new settings{member.ProblemSuffix}");
    }

    private static ClusterAction Restart(PlanContext scene, MemberContext member)
    {
        // The kubelet retries by itself, and a new member's pod would meet the same fault.
        if (member.Pod is { AwaitsStart: true, Trouble: PodProblem.None or PodProblem.NotStarting })
            return scene.Wait($"pod {member.Name} to start{member.ProblemSuffix}");

        ClusterAction.Wait wait = scene.Wait($"{member.Name} to recover{member.ProblemSuffix}");
        PlanTimeouts times = scene.Desired.Times;
        bool isHopeless = member.Pod!.Trouble is PodProblem.Unschedulable or PodProblem.ImageMissing ||
            member.Pod.HasExternalFault;
        bool isSlow = member.Answer is { ServesReads: true };
        if (isHopeless || isSlow || member.SilentFor(scene.Now) < times.SilentBeforeRestart)
            return wait;

        int restarts = member.Record.Restarts;
        TimeSpan pause = times.BetweenRestarts * Math.Pow(2, Math.Max(0, restarts - 1));
        bool isEarly = member.Record.RestartedAt is { } last && scene.Now - last < pause;
        if (isEarly)
            return wait;
        if (restarts < times.RestartsMax)
        {
            return new ClusterAction.RestartPod(
                member.Name, member.Pod.Uid, member.Pod.Version, "The member is unhealthy.")
            { IsRepair = true };
        }

        // The kubelet reports the pod ready, so the operator's network path is at fault, not the member's data.
        if (member.Pod.ReadySince is not null)
        {
            return scene.Wait(
                $"{member.Name} to respond to the operator. " +
                "Its pod is ready, so check the network and any NetworkPolicy between them");
        }

        return ReplaceIfAllowed(scene, member, Unhealthy, $"It is still unhealthy after {restarts} restarts.");
    }

    /// <summary>The pod may never end, and its process may still run. Removal from the member list fences it.</summary>
    private static ClusterAction OnDeadNode(PlanContext scene, MemberContext member)
    {
        TimeSpan timeout = scene.Desired.Times.NodeTimeout;
        long seconds = (long)timeout.TotalSeconds;
        bool isDead = member is { HasNodeTimedOut: true, Answer: not { ServesReads: true } } &&
            scene.Now - member.Record.SilentSince >= timeout;
        return isDead
            ? ReplaceIfAllowed(scene, member, Unhealthy, $"Its node has been down for at least {seconds} seconds.")
            : scene.Wait(
                $"the node of {member.Name} to come back. " +
                $"The member is replaced after {seconds} seconds (spec.repair.nodeTimeoutSeconds)");
    }
}
