using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Finds the problems that the condition StorageReady reports.</summary>
internal static class StorageProblems
{
    private const string LowMemory = Reasons.LowMemory;

    /// <summary>Computes the condition StorageReady. A memory request that is too low changes the condition's reason
    /// and message, but leaves the condition true. Many clusters have outgrown the default request and serve well, and
    /// a false condition would fail the scripts that wait for it.</summary>
    /// <param name="lines">The members' entries in the status, which have the sizes of their databases.</param>
    public static Assessment Assess(PlanContext context, IList<KvMemberStatus> lines)
    {
        Assessment[] failures = [.. FindFailures(context, lines)];
        Assessment[] all = [.. failures, .. FindLowRequest(context, lines)];
        if (all is [])
            return Assessment.Of(true, Reasons.AllBound, "");

        string message = string.Join(' ', all.Select(each => each.Message)).Trim();
        return Assessment.Of(failures is [], all[0].Reason, message);
    }

    /// <summary>Finds the problems that make the condition StorageReady false, with the most urgent problem first.
    /// </summary>
    /// <param name="lines">The members' entries in the status. Their database sizes ignore small changes and outlast a
    /// member's restart, so the warnings do not come and go.</param>
    private static IEnumerable<Assessment> FindFailures(PlanContext context, IList<KvMemberStatus> lines)
    {
        if (OfVolumes(context) is { } problem)
            yield return problem;

        long file = lines.Max(line => line.DbSize) ?? 0;
        if (context.Ready.Any(member => !StoreSizing.FitsVolume(2 * file, member.Volume?.CapacityBytes ?? 0)))
        {
            yield return Assessment.Problem(
                Reasons.LowSpace,
                "A volume has no room for a second database. If its member needs a snapshot or a repair, it is " +
                "replaced. Set spec.storage.quota, and raise spec.storage.size to 2.5 times that quota.");
        }

        long data = lines.Max(line => line.DbSizeInUse) ?? 0;
        if (context.Ready.Any(member => !StoreSizing.FitsMemory(data, member.Pod?.MemoryLimitBytes ?? 0)))
        {
            yield return Assessment.Problem(
                LowMemory,
                "The data is larger than 80% of a member's memory limit. Reads become slow when it no longer " +
                "fits. Raise spec.resources.limits.memory, or delete keys and compact.");
        }
    }

    /// <summary>Returns a problem if a member's memory request is too low for the data. The data is held in the page
    /// cache, which the kubelet counts as used memory, so the kubelet may evict such a member.</summary>
    /// <param name="lines">The members' entries in the status, which have the sizes of their databases.</param>
    private static IEnumerable<Assessment> FindLowRequest(PlanContext context, IList<KvMemberStatus> lines)
    {
        long data = lines.Max(line => line.DbSizeInUse) ?? 0;
        IEnumerable<ObservedPod> pods = context.Ready.Select(member => member.Pod).OfType<ObservedPod>();
        if (pods.All(pod => StoreSizing.FitsMemory(data, RequestToCompare(pod))))
            yield break;

        yield return Assessment.Problem(
            LowMemory,
            "The data is larger than 80% of a member's memory request. A node that is short of memory may evict " +
            "the member, regardless of the disruption budget. Raise spec.resources.requests.memory to at least " +
            "1.25 times the data.");
    }

    /// <summary>Returns the memory request with which the size of the database is compared, to warn of a request that
    /// is too low. Kubernetes uses a pod's limit as its request if the pod has no request. A pod that has neither is
    /// compared with the operator's default request, so that a cluster with little data gets no warning.</summary>
    private static long RequestToCompare(ObservedPod pod) => pod switch
    {
        { MemoryRequestBytes: > 0 } => pod.MemoryRequestBytes,
        { MemoryLimitBytes: > 0 } => pod.MemoryLimitBytes,
        _ => StoreSizing.DefaultRequestMebibytes << 20,
    };

    /// <summary>Returns the most urgent problem with the volumes of the members that have joined: a volume is lost,
    /// cannot grow to the spec's size, is still growing, or is larger than the spec asks for. Returns null if there is
    /// no such problem.</summary>
    private static Assessment? OfVolumes(PlanContext context)
    {
        if (context.Ready.FirstOrDefault(member => !member.HasData) is { } lost)
            return Assessment.Problem(Reasons.VolumeLost, $"The volume of {lost.Name} is lost or being deleted.");

        ObservedVolume[] volumes = [.. context.Ready.Select(member => member.Volume).OfType<ObservedVolume>()];
        bool isSmall = volumes.Any(volume => volume.RequestedBytes < context.Desired.VolumeBytes);
        if (isSmall && !context.Observed.CanVolumesGrow)
            return Assessment.Problem(Reasons.CannotGrow, "The storage class does not allow volume expansion.");

        ObservedVolume? growing = volumes.FirstOrDefault(volume => VolumeRules.IsGrowing(context, volume));
        if (isSmall || growing is not null)
            return Assessment.Problem(Reasons.Growing, growing?.ProblemText ?? "");
        return context.Desired.Problem is null && VolumeRules.DescribeOversized(context) is { } oversized
            ? Assessment.Problem(Reasons.CannotShrink, oversized)
            : null;
    }
}
