namespace Kv.Operator.Planning.Rules;

/// <summary>Bootstraps a one-member cluster. All later members join as learners, because a static bootstrap of several
/// members could split and could not be changed halfway.</summary>
public static class StartRules
{
    public static ClusterAction? TakeInHand(Scene scene) =>
        scene.Found.HasFinalizer || !scene.Wanted.NeedsFinalizer
            ? null
            : new ClusterAction.TakeInHand("Adding the finalizer to the new cluster.");

    /// <summary>Another owner's objects are never taken over, overwritten or deleted.</summary>
    public static ClusterAction? RefuseForeignObjects(Scene scene)
    {
        foreach (MemberScene member in scene.Members)
        {
            if (ResumeRules.ResolveCollision(scene, member) is { } resolution)
                return resolution;
            if (member.Volume is { IsOurs: false })
            {
                return new ClusterAction.Blocked(
                    Obstacle.ForeignObject,
                    $"The PersistentVolumeClaim for {member.Name} already exists and does not belong to this " +
                    "cluster. Delete it if its data is not needed, or give the KvCluster another name.");
            }

            if (member.Pod is { IsOurs: false })
            {
                return new ClusterAction.Blocked(
                    Obstacle.ForeignObject,
                    $"The Pod {member.Name} already exists and does not belong to this cluster. Delete the Pod.");
            }
        }

        return null;
    }

    /// <summary>Rebuilds the record from the volumes if the status was lost, for example after a restore of Kubernetes'
    /// own etcd.</summary>
    public static ClusterAction? Recall(Scene scene)
    {
        if (ResumeRules.Resume(scene) is { } resuming)
            return resuming;

        VolumeFound[] ours =
        [
            .. scene.Found.Volumes
                .Where(volume => volume is { IsOurs: true, IsRetained: false, IsTerminating: false }),
        ];
        if (!scene.HasFormed && ours.FirstOrDefault(volume => volume.MarkedFor != 0) is { } marked)
        {
            return new ClusterAction.LatchCluster(
                marked.MarkedFor, $"Restored the cluster ID from the volume of {marked.Member}.");
        }

        if (ours.FirstOrDefault(volume => scene.Found.Record.Find(volume.Member) is null) is { } unknown)
            return Recall(scene, unknown);

        PodFound? stray = scene.Found.Pods.FirstOrDefault(pod =>
            pod is { IsOurs: true, IsTerminating: false } && scene.Found.Record.Find(pod.Member) is null);
        return stray is null
            ? RecallFromMembers(scene)
            : new ClusterAction.DeletePod(
                stray.Member, stray.Uid, stray.Version, "The pod belongs to no known member.");
    }

    /// <summary>Records a member that the operator added but has no record of, because the request seemed to have
    /// failed. As a learner it would block other joins, so it must be promoted or removed.</summary>
    private static ClusterAction.Recall? RecallFromMembers(Scene scene)
    {
        MemberEntry? stray = (scene.Found.Members ?? []).FirstOrDefault(entry =>
            scene.HasFormed && scene.Wanted.SerialOf(entry.Member) >= 0 &&
            scene.Found.Record.Find(entry.Member) is null);
        return stray is null
            ? null
            : new ClusterAction.Recall(
                stray.Member,
                scene.Wanted.SerialOf(stray.Member),
                MemberPhase.Joining,
                "It is in the member list but was missing from the status.");
    }

    public static ClusterAction? Bootstrap(Scene scene)
    {
        if (scene.HasFormed)
            return null;
        if (scene.IsAdopting)
            return AdoptionRules.Begin(scene);

        if (scene.Members is not [{ } seed, ..])
        {
            bool hadAnother = scene.Found.Record.Recovery is null &&
                scene.Found.Volumes.Any(volume => volume is { IsOurs: true, IsRetained: true, MarkedFor: not 0 });
            if (hadAnother)
            {
                return new ClusterAction.Blocked(
                    Obstacle.DataLost,
                    "The status of this cluster is lost, and only retained PersistentVolumeClaims of former members " +
                    "remain. Delete them to start an empty cluster, or create a new KvCluster from a snapshot.");
            }

            int serial = scene.NextFreeSerial();
            return new ClusterAction.Join(
                scene.Wanted.MemberName(serial), serial, IsSeed: true, "It is the cluster's first member.");
        }

        if (seed.Pod is null && scene.Found.SnapshotProblem is { } problem)
            return new ClusterAction.Blocked(Obstacle.RestoreFailed, problem);
        if (seed.Volume is null)
            return new ClusterAction.CreateVolume(seed.Name, "This is the cluster's first member.");
        if (seed.Volume.IsTerminating)
            return ReattachRules.Unmount(scene, seed);
        if (VolumeRules.CorrectClass(scene, seed) is { } correction)
            return correction;
        if (seed.Pod is null)
        {
            return new ClusterAction.CreatePod(
                seed.Name, PodStart.FormCluster, "", "The first member forms the cluster.");
        }

        if ((VolumeRules.GrowFirst(scene, seed) ?? ReattachRules.ClearAway(scene)) is { } mending)
            return mending;

        if (seed.Pod.Trouble == PodTrouble.InitFailing)
        {
            return new ClusterAction.Blocked(
                Obstacle.RestoreFailed,
                $"{seed.Name} cannot restore the snapshot: {seed.Pod.TroubleText}.{VolumeRules.SuffixOf(scene, seed)}");
        }

        return seed.Answer is null || scene.Found.Members is null
            ? scene.Wait($"{seed.Name} to form the cluster{seed.TroubleSuffix}")
            : Latch(seed, scene.Found.Members);
    }

    private static ClusterAction Latch(MemberScene seed, IReadOnlyList<MemberEntry> members)
    {
        bool isAlone = members.Count == 1 && members[0].Member == seed.Name;
        return isAlone
            ? new ClusterAction.LatchCluster(seed.Answer!.ClusterId, $"{seed.Name} formed the cluster.")
            : new ClusterAction.Blocked(
                Obstacle.UnexpectedMembers,
                $"{seed.Name} should have formed a new cluster by itself, but reports an unexpected member list of " +
                $"size {members.Count}. Check whether its volume holds another cluster's data.");
    }

    private static ClusterAction? Recall(Scene scene, VolumeFound volume)
    {
        int serial = scene.Wanted.SerialOf(volume.Member);
        if (serial < 0)
            return null;

        if (!scene.HasFormed)
        {
            return new ClusterAction.Join(
                volume.Member, serial, IsSeed: true, "An unused volume already exists for it.");
        }

        MemberPhase phase = volume.MarkedFor == 0 ? MemberPhase.Joining : MemberPhase.Ready;
        return new ClusterAction.Recall(
            volume.Member, serial, phase, "It has a volume but was missing from the status.");
    }
}
