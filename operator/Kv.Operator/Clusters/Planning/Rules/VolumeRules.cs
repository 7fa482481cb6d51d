using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Expands volumes one at a time. If the file system grows only when mounted, the pod is restarted as in a
/// rolling update.</summary>
public static class VolumeRules
{
    private static readonly TimeSpan Recheck = TimeSpan.FromSeconds(15);

    /// <summary>Takes the next step in expanding the volumes: restarts a member whose volume must be remounted, lowers
    /// a request that the spec has withdrawn, or expands the next volume. Returns null if no step can be taken
    /// now.</summary>
    public static ClusterAction? Grow(PlanContext context)
    {
        MemberContext[] members =
        [
            .. context.Ready.Where(member => member.HasVolume)
                .OrderBy(member => member.IsLeader).ThenBy(member => member.Record.Serial),
        ];
        MemberContext? toRemount = members.FirstOrDefault(member =>
            IsGrowing(context, member.Volume!) && CanRemountHelp(member) && !MayGrowOnline(context, member.Volume!));
        if (toRemount is not null)
        {
            return RollingUpdateRules.Restart(
                context, toRemount, "Its volume must be remounted to expand the file system.");
        }

        if (context.Observed.ResizeRefusal is not null)
            return null;

        long desired = context.Desired.VolumeBytes;

        // This claim still requests an earlier, larger size that its volume has not reached.
        MemberContext? overRequested = members.FirstOrDefault(member =>
            member.Volume is { CapacityBytes: not 0 } volume && volume.RequestedBytes > desired &&
            volume.CapacityBytes <= desired);
        if (overRequested is not null)
        {
            return new ClusterAction.GrowVolume(
                overRequested.Name,
                overRequested.Volume!.Uid,
                desired,
                "spec.storage.size was lowered before the volume had expanded.");
        }

        // Only one volume expands at a time.
        MemberContext? next = members.Any(member => IsGrowing(context, member.Volume!))
            ? null
            : members.FirstOrDefault(member => member.Volume!.RequestedBytes < desired);
        return next is not null && context.Observed.CanVolumesGrow
            ? new ClusterAction.GrowVolume(next.Name, next.Volume!.Uid, desired, "spec.storage.size was raised.")
            : null;
    }

    /// <summary>Reports a volume expansion that is in progress or that the API server has refused, and returns null if
    /// there is none. This rule comes late in the plan, because an expansion may be slow or never finish, and must not
    /// block other work.</summary>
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

    /// <summary>Expands the volume of a member that fails to start or to catch up, without waiting for a quorum,
    /// because a full volume may be the cause. Returns null if no expansion can help now. Healthy members are left to
    /// the regular expansion rule.</summary>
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

    /// <summary>Returns a sentence to append to a status message if the member's volume should grow but its storage
    /// class does not allow that. Returns an empty string otherwise.</summary>
    internal static string SuffixOf(PlanContext context, MemberContext member) =>
        member.Volume?.RequestedBytes < context.Desired.VolumeBytes && !context.Observed.CanVolumesGrow
            ? " The storage class does not allow volume expansion."
            : "";

    /// <summary>Whether an expansion of the volume is in progress: its capacity is still below both the claim's request
    /// and the size in the spec.</summary>
    internal static bool IsGrowing(PlanContext context, ObservedVolume volume) =>
        volume.CapacityBytes != 0 &&
        volume.CapacityBytes < Math.Min(volume.RequestedBytes, context.Desired.VolumeBytes);

    /// <summary>Returns a status message about a member's claim that requests more than spec.storage.size, or null if
    /// there is no such claim.</summary>
    internal static string? DescribeOversized(PlanContext context) =>
        context.Ready.FirstOrDefault(member => member.Volume?.RequestedBytes > context.Desired.VolumeBytes) is { } large
            ? $"The volume of {large.Name} requests {large.Volume!.RequestedBytes} bytes and cannot shrink to " +
                "spec.storage.size. Raise spec.storage.size to match."
            : null;

    /// <summary>Deletes the first member's claim if the spec now names another storage class, so that the claim is
    /// created again in that class. Returns null if the class is right, the claim is annotated as holding a cluster's
    /// data, or the member is up. Call this method only for a cluster that has not formed.</summary>
    internal static ClusterAction? CorrectClass(PlanContext context, MemberContext seed)
    {
        ObservedVolume volume = seed.Volume!;
        return HasWrongClass(context, volume) && volume.MarkedFor == 0 && seed.IsDown
            ? new ClusterAction.DeleteVolume(
                seed.Name, volume.Uid, volume.Version, "The storage class was changed before the cluster formed.")
            : null;
    }

    /// <summary>Whether a claim was created for another storage class than the spec now names. The claim's annotation
    /// says which class the spec named at that time. Without that annotation, the claim's actual class is compared,
    /// unless the spec names no class either, because Kubernetes has then filled in its default class.</summary>
    internal static bool HasWrongClass(PlanContext context, ObservedVolume volume)
    {
        string? desired = context.Desired.StorageClass;
        string? requested = volume.RequestedClass ?? (desired is null ? null : volume.StorageClass);
        return requested != desired;
    }

    /// <summary>Whether restarting the member's pod can complete the expansion of its file system. A restart cannot
    /// help if the pod was created after the resize became pending, because that pod has already remounted the
    /// volume.</summary>
    private static bool CanRemountHelp(MemberContext member) =>
        member is { Volume: { AwaitsRestart: true } volume, Pod: { } pod } &&
        (volume.ResizePendingSince is null || pod.CreatedAt <= volume.ResizePendingSince);

    /// <summary>Whether the kubelet still has time to expand the file system while it is mounted, so that the pod need
    /// not be restarted yet.</summary>
    private static bool MayGrowOnline(PlanContext context, ObservedVolume volume) =>
        context.Now - volume.ResizePendingSince < context.Desired.Times.OnlineResizeTimeout;

    /// <summary>Returns the text to append to the status message about a volume expansion in progress. It has the
    /// volume's problem, if Kubernetes reports one, and announces the member's restart if a remount may be
    /// needed.</summary>
    private static string GrowthSuffix(PlanContext context, MemberContext member)
    {
        string problem = $": {member.Volume!.ProblemText}".TrimEnd(':', ' ', '.');
        int minutes = (int)context.Desired.Times.OnlineResizeTimeout.TotalMinutes;
        return CanRemountHelp(member)
            ? $"{problem}. If its file system does not grow within {minutes} minutes, the member is restarted once"
            : problem;
    }
}
