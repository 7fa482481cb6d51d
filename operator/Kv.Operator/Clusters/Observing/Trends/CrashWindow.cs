using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Observing.Trends;

/// <summary>Turns the kubelet's restart count of a pod, which only grows, into the number of restarts in the last ten
/// minutes. After a restart of the operator the counting begins at zero again, which only delays the replacement of a
/// member.</summary>
public sealed class CrashWindow
{
    private static readonly TimeSpan Length = TimeSpan.FromMinutes(10);

    private readonly List<(string Pod, int Total, DateTimeOffset LastSeen)> _samples = [];

    /// <summary>Returns a member's pod with only its recent restarts in Crashes, instead of the kubelet's total. The
    /// planner uses that number to recognize a member that keeps crashing.</summary>
    public ObservedPod Count(ObservedPod pod, DateTimeOffset now)
    {
        // The count starts over while the pod is ready, and while it fails for a cause outside the member, because a
        // replacement would not cure such a cause.
        bool startsOver = pod.ReadySince is not null || pod.HasExternalProblem;
        _samples.RemoveAll(sample => now - sample.LastSeen > Length ||
            (sample.Pod == pod.Uid && (startsOver || sample.Total == pod.Crashes)));
        _samples.Add((pod.Uid, pod.Crashes, now));

        // Each sample is a total that the pod has had recently, so the lowest one is the total at the window's start.
        int before = _samples.Where(sample => sample.Pod == pod.Uid).Min(sample => sample.Total);
        return pod with { Crashes = pod.Crashes - before };
    }
}
