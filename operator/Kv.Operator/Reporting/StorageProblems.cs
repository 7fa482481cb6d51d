using Kv.Operator.Api;
using Kv.Operator.Objects;
using Kv.Operator.Planning;
using Kv.Operator.Planning.Rules;

namespace Kv.Operator.Reporting;

/// <summary>Finds what makes the condition StorageReady false, the most urgent problem first.</summary>
internal static class StorageProblems
{
    /// <param name="lines">The members' status. Its sizes ignore small changes and outlast a restart, so the warnings
    /// do not flap.</param>
    public static IEnumerable<Problem> Of(PlanContext context, IList<KvMemberStatus> lines)
    {
        if (OfVolumes(context) is { } problem)
            yield return problem;

        long file = lines.Max(line => line.DbSize) ?? 0;
        if (context.Ready.Any(member => !StoreSizing.FitsVolume(2 * file, member.Volume?.CapacityBytes ?? 0)))
        {
            yield return new Problem(
                "LowSpace",
                "A volume has no room for a second database. If its member needs a snapshot or a repair, it is " +
                "replaced. Set spec.storage.quota, and raise spec.storage.size to 2.5 times that.");
        }

        long data = lines.Max(line => line.DbSizeInUse) ?? 0;
        if (context.Ready.Any(member => !StoreSizing.FitsMemory(data, member.Pod?.MemoryLimitBytes ?? 0)))
        {
            yield return new Problem(
                "LowMemory",
                "The data is larger than 80% of a member's memory limit. Reads become slow when it no longer " +
                "fits. Raise spec.resources.limits.memory, or delete keys and compact.");
        }
    }

    private static Problem? OfVolumes(PlanContext context)
    {
        if (context.Ready.FirstOrDefault(member => !member.HasData) is { } lost)
            return new Problem("VolumeLost", $"The volume of {lost.Name} is lost or being deleted.");

        ObservedVolume[] volumes = [.. context.Ready.Select(member => member.Volume).OfType<ObservedVolume>()];
        bool isSmall = volumes.Any(volume => volume.RequestedBytes < context.Desired.VolumeBytes);
        if (isSmall && !context.Observed.CanVolumesGrow)
            return new Problem("CannotGrow", "The storage class does not allow volume expansion.");

        ObservedVolume? growing = volumes.FirstOrDefault(volume => VolumeRules.IsGrowing(context, volume));
        if (isSmall || growing is not null)
            return new Problem("Growing", growing?.ProblemText ?? "");
        return context.Desired.Problem is null && VolumeRules.DescribeOversized(context) is { } oversized
            ? new Problem("CannotShrink", oversized)
            : null;
    }
}
