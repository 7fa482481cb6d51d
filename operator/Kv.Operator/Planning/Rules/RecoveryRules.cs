namespace Kv.Operator.Planning.Rules;

/// <summary>Recovers a cluster from a permanent loss of quorum. Writes held only by the lost members are discarded, so
/// a user must request it and confirm the cluster's UID.
///
/// The old members are first stopped and their volumes fenced, so they can never form a second majority. No volume is
/// deleted.</summary>
public static class RecoveryRules
{
    public static ClusterAction? Recover(PlanContext scene)
    {
        if (scene.Observed.Record.Recovery is not { } recovery)
            return IsWanted(scene) ? Begin(scene) : null;

        if (IsAnotherWanted(scene, recovery))
            return Begin(scene); // a new request replaces the unsuccessful one

        return recovery.Step switch
        {
            RecoveryStep.Fencing => Fence(scene, recovery),
            RecoveryStep.Forcing => Force(scene, recovery),
            RecoveryStep.Restarting => Restart(scene, recovery),
            RecoveryStep.Clearing => Clear(scene, recovery),
            RecoveryStep.Seeding => Seed(scene),
            _ => End(scene, recovery),
        };
    }

    /// <summary>Reports an invalid recovery request. Runs after the rules that can restore quorum automatically.
    /// </summary>
    public static ClusterAction? RefuseRequest(PlanContext scene) =>
        scene.Observed.Record.Recovery is null && !scene.Quorum.Holds && ProblemOf(scene) is { } problem
            ? new ClusterAction.Blocked(Obstacle.RecoveryRefused, problem)
            : null;

    /// <summary>Reports a recovery request on a cluster that has quorum. Runs only when there is nothing else to do.
    /// </summary>
    public static ClusterAction? RefuseUnneeded(PlanContext scene) => scene.Desired.Recovery is { } request
        ? new ClusterAction.Blocked(
            Obstacle.RecoveryRefused,
            request.Problem
                ?? "The cluster has quorum and needs no recovery. Remove the kvoperator.io/recover annotation.")
        : null;

    private static bool IsWanted(PlanContext scene) =>
        scene is { HasFormed: true, Quorum.Holds: false, Desired.Recovery: not null } &&
        scene.Observed.Record.QuorumLostSince is { } since &&
        scene.Now - since >= scene.Desired.Times.QuorumLostAfter && ProblemOf(scene) is null;

    /// <summary>A recovery that can no longer be cancelled can still be replaced by a new request for a snapshot.
    /// </summary>
    private static bool IsAnotherWanted(PlanContext scene, RecoveryRecord recovery)
    {
        bool isAsked = scene.Desired.Recovery is { Problem: null, Snapshot.Length: > 0 } request &&
            request.Text != recovery.Request;
        return isAsked && recovery.Step switch
        {
            RecoveryStep.Forcing or RecoveryStep.Restarting or RecoveryStep.Clearing => IsWanted(scene),
            RecoveryStep.Seeding => !scene.HasFormed,
            _ => false,
        };
    }

    private static string? ProblemOf(PlanContext scene)
    {
        if (scene.Desired.Recovery is not { } request)
            return null;
        if (request.Problem is { } problem)
            return problem;

        // Members that the operator cannot reach may still be serving clients.
        MemberContext[] voters = [.. scene.Members.Where(member => member.Record.Phase != MemberPhase.Joining)];
        int ready = voters.Count(member => member.Pod is { IsTerminating: false, ReadySince: not null });
        if (voters.Length > 0 && ready >= new Quorum(voters.Length, ready).Size)
        {
            return $"Recovery is refused: {ready} of {voters.Length} pods are ready, so the cluster may still have " +
                "quorum. Check that the operator can reach the members.";
        }

        return request.Survivor.Length > 0 ? ProblemOfSurvivor(
            scene, request.Survivor) : scene.Observed.SnapshotProblem;
    }

    private static string? ProblemOfSurvivor(PlanContext scene, string name)
    {
        MemberContext? survivor = scene.Members.FirstOrDefault(member => member.Name == name);
        bool isFit = survivor is { HasData: true, Record.Phase: not MemberPhase.Joining };
        if (isFit)
            return null;

        string[] fit =
        [
            .. scene.Members.Where(member => member is { HasData: true, Record.Phase: not MemberPhase.Joining })
                .Select(member => member.Name),
        ];
        string choice = fit.Length > 0
            ? $"Choose {string.Join(" or ", fit)} instead."
            : "No voter still has its data, so recover from a snapshot.";
        string why = survivor switch
        {
            null => "is not a member",
            { HasData: false } => "has lost its volume or never had data",
            _ => "never became a voter",
        };
        return $"{name} cannot be the survivor: it {why}. {choice}";
    }

    private static ClusterAction.BeginRecovery Begin(PlanContext scene)
    {
        RecoveryRequest request = scene.Desired.Recovery!;
        int last = scene.Observed.Record.Recovery?.Number ?? scene.Observed.Record.LastRecovery?.Number ?? 0;
        return new ClusterAction.BeginRecovery(
            new RecoveryRecord(request.Text, last + 1)
            {
                Survivor = request.Survivor,
                Snapshot = request.Snapshot,
                StartedAt = scene.Now,
                FirstSerial = scene.Observed.Record.NextSerial,
            },
            request.Survivor.Length > 0
                ? $"Starting the requested recovery from the surviving member {request.Survivor}."
                : $"Starting the requested recovery from the snapshot {request.Snapshot}.");
    }

    private static ClusterAction Fence(PlanContext scene, RecoveryRecord recovery)
    {
        if (scene.HasFormed && scene.Desired.Recovery?.Text != recovery.Request)
            return new ClusterAction.EndRecovery("The recovery request was withdrawn before any data was changed.");
        if (scene.HasFormed && scene.Quorum.Holds)
            return new ClusterAction.EndRecovery("The recovery was cancelled because the cluster has quorum again.");

        ObservedPod? last = null;
        foreach (ObservedPod pod in scene.Observed.Pods.Where(pod => pod.IsOurs)
            .OrderBy(pod => pod.IsTerminating).ThenBy(pod => pod.Member == recovery.Survivor))
        {
            if (!pod.IsTerminating)
                return DeletePod(pod, "All members must stop before the recovery.");
            last = pod;
        }

        if (last is not null)
            return AwaitEnd(scene, last);
        return recovery.Survivor.Length > 0
            ? new ClusterAction.AdvanceRecovery(RecoveryStep.Forcing, "All members have stopped for the recovery.")
            : new ClusterAction.AdvanceRecovery(RecoveryStep.Clearing, "All members have stopped for the recovery.");
    }

    private static ClusterAction Force(PlanContext scene, RecoveryRecord recovery)
    {
        if (FenceOthers(scene, recovery, member => member != recovery.Survivor) is { } action)
            return action;

        MemberContext? survivor = scene.Members.FirstOrDefault(member => member.Name == recovery.Survivor);
        if (survivor is not { HasData: true })
        {
            return new ClusterAction.Blocked(
                Obstacle.RecoveryFailed,
                $"The volume of the survivor {recovery.Survivor} is lost. Request a recovery from a snapshot instead.");
        }

        if (survivor.Pod is not { } pod)
        {
            return new ClusterAction.CreatePod(
                survivor.Name,
                PodStart.Survive,
                "",
                "The survivor backs up its data and starts as a single-member cluster.");
        }

        if (pod.IsTerminating)
            return AwaitEnd(scene, pod);
        if (pod.Recovery != recovery.Number)
            return DeletePod(pod, "The pod was not created for this recovery.");
        if (UnblockSurvivor(scene, survivor) is { } mending)
            return mending;
        if (pod.Trouble == PodProblem.InitFailing)
        {
            return new ClusterAction.Blocked(
                Obstacle.RecoveryFailed,
                $"The survivor {survivor.Name} cannot start: " +
                $"{pod.ProblemText}.{VolumeRules.SuffixOf(scene, survivor)}");
        }

        return IsAlone(scene, survivor)
            ? new ClusterAction.AdvanceRecovery(RecoveryStep.Restarting, $"{survivor.Name} is now the only member.")
            : scene.Wait($"{survivor.Name} to start as a single-member cluster{survivor.ProblemSuffix}");
    }

    private static ClusterAction Restart(PlanContext scene, RecoveryRecord recovery)
    {
        MemberContext? survivor = scene.Members.FirstOrDefault(member => member.Name == recovery.Survivor);
        if (survivor is not { HasData: true })
            return new ClusterAction.AdvanceRecovery(RecoveryStep.Forcing, "The survivor has lost its data.");
        if (survivor.Pod is not { } pod)
        {
            return new ClusterAction.CreatePod(
                survivor.Name, PodStart.Resume, "", "The survivor is now the only member and starts normally.");
        }

        if (pod.IsTerminating)
            return AwaitEnd(scene, pod);
        if (pod.Recovery != 0)
            return DeletePod(pod, "The survivor must leave recovery mode before other members join.");
        if (UnblockSurvivor(scene, survivor) is { } mending)
            return mending;
        return IsAlone(scene, survivor)
            ? new ClusterAction.AdvanceRecovery(RecoveryStep.Ending, $"The survivor {survivor.Name} is healthy.")
            : scene.Wait($"{survivor.Name} to become healthy{survivor.ProblemSuffix}");
    }

    /// <summary>Applies spec changes that may let the survivor start (a larger volume or a new template). This happens
    /// here because no later rule runs until the survivor serves.</summary>
    private static ClusterAction? UnblockSurvivor(PlanContext scene, MemberContext survivor) =>
        VolumeRules.GrowFirst(scene, survivor) ?? ReattachRules.DeleteDeadPod(survivor);

    private static ClusterAction Clear(PlanContext scene, RecoveryRecord recovery) =>
        FenceOthers(scene, recovery, member => scene.Desired.SerialOf(member) < recovery.FirstSerial)
        ?? new ClusterAction.AdvanceRecovery(
            RecoveryStep.Seeding, "The old members are removed. Restoring the snapshot.");

    /// <summary>Only detects completion; the regular bootstrap rule creates the cluster.</summary>
    private static ClusterAction.AdvanceRecovery? Seed(PlanContext scene) => scene.HasFormed
        ? new ClusterAction.AdvanceRecovery(RecoveryStep.Ending, "The cluster was restored from the snapshot.")
        : null;

    private static ClusterAction End(PlanContext scene, RecoveryRecord recovery) =>
        scene.Desired.Recovery?.Text == recovery.Request
            ? new ClusterAction.DropRequest(recovery.Request, "The recovery is complete.")
            : new ClusterAction.EndRecovery(recovery.Survivor.Length > 0
                ? $"Recovered from the survivor {recovery.Survivor}. The volumes of the other members are retained."
                : $"Recovered from the snapshot {recovery.Snapshot}. The volumes of the old members are retained.");

    /// <summary>Fences the old members: deletes any remaining pods, marks their claims so that they are never reused,
    /// and then drops them from the record.</summary>
    private static ClusterAction? FenceOthers(PlanContext scene, RecoveryRecord recovery, Func<string, bool> isOther)
    {
        foreach (ObservedPod pod in scene.Observed.Pods.Where(pod => pod.IsOurs && isOther(pod.Member)))
        {
            return pod.IsTerminating
                ? AwaitEnd(scene, pod)
                : DeletePod(pod, "It is not part of the recovered cluster.");
        }

        ObservedVolume? volume = scene.Observed.Volumes.FirstOrDefault(volume =>
            volume is { IsOurs: true, IsRetained: false, IsTerminating: false } && isOther(volume.Member));
        if (volume is not null)
        {
            return new ClusterAction.FenceVolume(
                volume.Member,
                volume.Uid,
                recovery.Number,
                "Its data is kept, but the recovered cluster does not use it.");
        }

        return scene.Members.FirstOrDefault(member => isOther(member.Name)) is { } other
            ? new ClusterAction.Forget(other.Name, "It is not part of the recovered cluster.")
            : null;
    }

    private static bool IsAlone(PlanContext scene, MemberContext survivor) =>
        scene.Observed.Members is [{ } only] && only.Member == survivor.Name && survivor.IsHealthy;

    private static ClusterAction.DeletePod DeletePod(ObservedPod pod, string why) =>
        new(pod.Member, pod.Uid, pod.Version, why);

    private static ClusterAction.Wait AwaitEnd(PlanContext scene, ObservedPod pod) => scene.Wait(
        $"pod {pod.Member} to terminate. If its node{(pod.Node.Length > 0 ? " " + pod.Node : "")} is permanently " +
        "down, add the taint node.kubernetes.io/out-of-service to the node");
}
