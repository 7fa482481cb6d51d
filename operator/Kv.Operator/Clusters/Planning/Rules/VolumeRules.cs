using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Expands volumes one at a time. If the file system grows only when mounted, the pod is restarted as in a
/// rolling update.</summary>
public static class VolumeRules
{
    private static readonly TimeSpan Recheck = TimeSpan.FromSeconds(15);

    public static ClusterAction? Grow(PlanContext context)
    {
        MemberContext[] members =
        [
            .. context.Ready.Where(member => member.HasVolume)
                .OrderBy(member => member.IsLeader).ThenBy(member => member.Record.Serial),
        ];
        MemberContext? ready = members.FirstOrDefault(member =>
            IsGrowing(context, member.Volume!) && CanRemountHelp(member) && !MayGrowOnline(context, member.Volume!));
        if (ready is not null)
        {
            return RollingUpdateRules.Restart(
                context, ready, "Its volume must be remounted to expand the file system.");
        }

        if (context.Observed.ResizeRefusal is not null)
            return null;

        long desired = context.Desired.VolumeBytes;
        MemberContext? mistaken = members.FirstOrDefault(member =>
            member.Volume is { CapacityBytes: not 0 } volume && volume.RequestedBytes > desired &&
            volume.CapacityBytes <= desired);
        if (mistaken is not null)
        {
            return new ClusterAction.GrowVolume(
                mistaken.Name,
                mistaken.Volume!.Uid,
                desired,
                "spec.storage.size was lowered before the volume had expanded.");
        }

        MemberContext? next = members.Any(member => IsGrowing(context, member.Volume!))
            ? null
            : members.FirstOrDefault(member => member.Volume!.RequestedBytes < desired);
        return next is not null && context.Observed.CanVolumesGrow
            ? new ClusterAction.GrowVolume(next.Name, next.Volume!.Uid, desired, "spec.storage.size was raised.")
            : null;
    }

    /// <summary>Runs after the rules that can proceed meanwhile, because an expansion may be slow or never finish.
    /// </summary>
    public static ClusterAction? AwaitGrowth(PlanContext context)
    {
        bool isRefused = context.Observed.ResizeRefusal is not null && context.Ready.Any(member =>
            member.HasVolume && member.Volume!.RequestedBytes < context.Desired.VolumeBytes);
        if (isRefused)
        {
            return new ClusterAction.Blocked(
                BlockReason.NotAllowed,
                $"The API server refused to expand the volumes to spec.storage.size: {context.Observed.ResizeRefusal}");
        }

        return context.Ready.FirstOrDefault(
            member => member.HasVolume && IsGrowing(context, member.Volume!)) is { } growing
            ? new ClusterAction.Wait($"the volume of {growing.Name} to expand{GrowthSuffix(context, growing)}", Recheck)
            : null;
    }

    internal static ClusterAction? GrowFirst(PlanContext context) =>
        context.Members.Select(member => GrowFirst(context, member)).FirstOrDefault(action => action is not null);

    /// <summary>Expands the volume of a member that fails to start or to catch up, without waiting for quorum, because
    /// a full volume may be the cause. Healthy members are left to the regular expansion rule.</summary>
    internal static ClusterAction? GrowFirst(PlanContext context, MemberContext member)
    {
        bool isStuck = member is { Pod.LacksRoomToCatchUp: true }
            or { IsDown: true, Pod.Problem: PodProblem.InitFailing or PodProblem.Crashing };
        if (!isStuck || member is not { HasVolume: true, Volume.CapacityBytes: not 0, Pod.IsTerminating: false })
            return null;
        if (member.Volume.RequestedBytes < context.Desired.VolumeBytes)
        {
            return context.Observed.CanVolumesGrow
                ? new ClusterAction.GrowVolume(
                    member.Name, member.Volume.Uid, context.Desired.VolumeBytes, "spec.storage.size was raised.")
                : null;
        }

        return CanRemountHelp(member)
            ? new ClusterAction.DeletePod(
                member.Name,
                member.Pod.Uid,
                member.Pod.Version,
                "Its volume must be remounted to expand the file system.")
            : null;
    }

    /// <summary>A message suffix that explains why the volume cannot be expanded.</summary>
    internal static string SuffixOf(PlanContext context, MemberContext member) =>
        member.Volume?.RequestedBytes < context.Desired.VolumeBytes && !context.Observed.CanVolumesGrow
            ? " The storage class does not allow volume expansion."
            : "";

    /// <summary>Whether the capacity is still below both the claim's request and the size in the spec.</summary>
    internal static bool IsGrowing(PlanContext context, ObservedVolume volume) =>
        volume.CapacityBytes != 0 &&
        volume.CapacityBytes < Math.Min(volume.RequestedBytes, context.Desired.VolumeBytes);

    /// <summary>Describes a claim that requests more than the spec; null if there is none.</summary>
    internal static string? DescribeOversized(PlanContext context) =>
        context.Ready.FirstOrDefault(member => member.Volume?.RequestedBytes > context.Desired.VolumeBytes) is { } large
            ? $"The volume of {large.Name} requests {large.Volume!.RequestedBytes} bytes and cannot shrink to " +
                "spec.storage.size. Raise spec.storage.size to match."
            : null;

    /// <summary>Recreates the first member's claim in another class. Only for a cluster that has not formed.</summary>
    internal static ClusterAction? CorrectClass(PlanContext context, MemberContext seed)
    {
        ObservedVolume volume = seed.Volume!;
        return HasWrongClass(context, volume) && volume.MarkedFor == 0 && seed.IsDown
            ? new ClusterAction.DeleteVolume(
                seed.Name, volume.Uid, volume.Version, "The storage class was changed before the cluster formed.")
            : null;
    }

    internal static bool HasWrongClass(PlanContext context, ObservedVolume volume)
    {
        string? desired = context.Desired.StorageClass;
        string? requested = volume.RequestedClass ?? (desired is null ? null : volume.StorageClass);
        return requested != desired;
    }

    /// <summary>A pod that is younger than the pending resize has already remounted the volume.</summary>
    private static bool CanRemountHelp(MemberContext member) =>
        member is { Volume: { AwaitsRestart: true } volume, Pod: { } pod } &&
        (volume.ResizePendingSince is null || pod.CreatedAt <= volume.ResizePendingSince);

    private static bool MayGrowOnline(PlanContext context, ObservedVolume volume) =>
        context.Now - volume.ResizePendingSince < context.Desired.Times.OnlineResizeTimeout;

    private static string GrowthSuffix(PlanContext context, MemberContext member)
    {
        string problem = $": {member.Volume!.ProblemText}".TrimEnd(':', ' ', '.');
        int minutes = (int)context.Desired.Times.OnlineResizeTimeout.TotalMinutes;
        return CanRemountHelp(member)
            ? $"{problem}. If its file system does not grow within {minutes} minutes, the member is restarted once"
            : problem;
    }
}
