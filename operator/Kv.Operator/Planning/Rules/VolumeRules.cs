namespace Kv.Operator.Planning.Rules;

/// <summary>Expands volumes one at a time. If the file system grows only when mounted, the pod is restarted as in a
/// rolling update.</summary>
public static class VolumeRules
{
    private static readonly TimeSpan Recheck = TimeSpan.FromSeconds(15);

    public static ClusterAction? Grow(PlanContext scene)
    {
        MemberContext[] members =
        [
            .. scene.Ready.Where(member => member.HasVolume)
                .OrderBy(member => member.IsLeader).ThenBy(member => member.Record.Serial),
        ];
        MemberContext? ready = members.FirstOrDefault(member =>
            IsGrowing(scene, member.Volume!) && CanRemountHelp(member) && !MayGrowOnline(scene, member.Volume!));
        if (ready is not null)
            return RollingUpdateRules.Restart(scene, ready, "Its volume must be remounted to expand the file system.");
        if (scene.Observed.ResizeRefusal is not null)
            return null;

        long wanted = scene.Desired.VolumeBytes;
        MemberContext? mistaken = members.FirstOrDefault(member =>
            member.Volume is { CapacityBytes: not 0 } volume && volume.RequestedBytes > wanted &&
            volume.CapacityBytes <= wanted);
        if (mistaken is not null)
        {
            return new ClusterAction.GrowVolume(
                mistaken.Name,
                mistaken.Volume!.Uid,
                wanted,
                "spec.storage.size was lowered before the volume had expanded.");
        }

        MemberContext? next = members.Any(member => IsGrowing(scene, member.Volume!))
            ? null
            : members.FirstOrDefault(member => member.Volume!.RequestedBytes < wanted);
        return next is not null && scene.Observed.CanVolumesGrow
            ? new ClusterAction.GrowVolume(next.Name, next.Volume!.Uid, wanted, "spec.storage.size was raised.")
            : null;
    }

    /// <summary>Runs after the rules that can proceed meanwhile, because an expansion may be slow or never finish.
    /// </summary>
    public static ClusterAction? AwaitGrowth(PlanContext scene)
    {
        bool isRefused = scene.Observed.ResizeRefusal is not null && scene.Ready.Any(member =>
            member.HasVolume && member.Volume!.RequestedBytes < scene.Desired.VolumeBytes);
        if (isRefused)
        {
            return new ClusterAction.Blocked(
                Obstacle.NotAllowed,
                $"The API server refused to expand the volumes to spec.storage.size: {scene.Observed.ResizeRefusal}");
        }

        return scene.Ready.FirstOrDefault(member => member.HasVolume && IsGrowing(scene, member.Volume!)) is { } growing
            ? new ClusterAction.Wait($"the volume of {growing.Name} to expand{GrowthSuffix(scene, growing)}", Recheck)
            : null;
    }

    internal static ClusterAction? GrowFirst(PlanContext scene) =>
        scene.Members.Select(member => GrowFirst(scene, member)).FirstOrDefault(action => action is not null);

    /// <summary>Expands the volume of a member that fails to start, without waiting for quorum, because a full volume
    /// may be the cause. Healthy members are left to the regular expansion rule.</summary>
    internal static ClusterAction? GrowFirst(PlanContext scene, MemberContext member)
    {
        bool isStuck = member is { HasVolume: true, IsIdle: true } && member.Volume!.CapacityBytes != 0 &&
            member.Pod is { IsTerminating: false, Trouble: PodProblem.InitFailing or PodProblem.Crashing };
        if (!isStuck)
            return null;
        if (member.Volume!.RequestedBytes < scene.Desired.VolumeBytes)
        {
            return scene.Observed.CanVolumesGrow
                ? new ClusterAction.GrowVolume(
                    member.Name, member.Volume.Uid, scene.Desired.VolumeBytes, "spec.storage.size was raised.")
                : null;
        }

        return CanRemountHelp(member)
            ? new ClusterAction.DeletePod(
                member.Name,
                member.Pod!.Uid,
                member.Pod.Version,
                "Its volume must be remounted to expand the file system.")
            : null;
    }

    /// <summary>A message suffix that explains why the volume cannot be expanded.</summary>
    internal static string SuffixOf(PlanContext scene, MemberContext member) =>
        member.Volume?.RequestedBytes < scene.Desired.VolumeBytes && !scene.Observed.CanVolumesGrow
            ? " The storage class does not allow volume expansion."
            : "";

    /// <summary>Whether the capacity is still below both the claim's request and the size in the spec.</summary>
    internal static bool IsGrowing(PlanContext scene, ObservedVolume volume) =>
        volume.CapacityBytes != 0 &&
        volume.CapacityBytes < Math.Min(volume.RequestedBytes, scene.Desired.VolumeBytes);

    /// <summary>Describes a claim that requests more than the spec; null if there is none.</summary>
    internal static string? DescribeOversized(PlanContext scene) =>
        scene.Ready.FirstOrDefault(member => member.Volume?.RequestedBytes > scene.Desired.VolumeBytes) is { } large
            ? $"The volume of {large.Name} requests {large.Volume!.RequestedBytes} bytes and cannot shrink to " +
                "spec.storage.size. Raise spec.storage.size to match."
            : null;

    /// <summary>Recreates the first member's claim in another class. Only for a cluster that has not formed.</summary>
    internal static ClusterAction? CorrectClass(PlanContext scene, MemberContext seed)
    {
        ObservedVolume volume = seed.Volume!;
        return HasWrongClass(scene, volume) && volume.MarkedFor == 0 && seed.IsIdle
            ? new ClusterAction.DeleteVolume(
                seed.Name, volume.Uid, volume.Version, "The storage class was changed before the cluster formed.")
            : null;
    }

    internal static bool HasWrongClass(PlanContext scene, ObservedVolume volume)
    {
        string? wanted = scene.Desired.StorageClass;
        string? requested = volume.RequestedClass ?? (wanted is null ? null : volume.StorageClass);
        return requested != wanted;
    }

    /// <summary>A pod that is younger than the pending resize has already remounted the volume.</summary>
    private static bool CanRemountHelp(MemberContext member) =>
        member is { Volume: { AwaitsRestart: true } volume, Pod: { } pod } &&
        (volume.ResizePendingSince is null || pod.CreatedAt <= volume.ResizePendingSince);

    private static bool MayGrowOnline(PlanContext scene, ObservedVolume volume) =>
        scene.Now - volume.ResizePendingSince < scene.Desired.Times.OnlineResizeTimeout;

    private static string GrowthSuffix(PlanContext scene, MemberContext member)
    {
        string trouble = $": {member.Volume!.ProblemText}".TrimEnd(':', ' ', '.');
        int minutes = (int)scene.Desired.Times.OnlineResizeTimeout.TotalMinutes;
        return CanRemountHelp(member)
            ? $"{trouble}. If its file system does not grow within {minutes} minutes, the member is restarted once"
            : trouble;
    }
}
