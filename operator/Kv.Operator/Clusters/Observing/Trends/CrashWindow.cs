using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Observing.Trends;

/// <summary>Turns the kubelet's restart counts, which only grow, into counts of recent restarts. A restarted operator
/// counts from zero again, which only delays a replacement.</summary>
public sealed class CrashWindow
{
    private static readonly TimeSpan Length = TimeSpan.FromMinutes(10);

    private readonly List<(string Pod, int Total, DateTimeOffset LastSeen)> _samples = [];

    public ObservedPod Count(ObservedPod pod, DateTimeOffset now)
    {
        bool startsOver = pod.ReadySince is not null || pod.HasExternalProblem;
        _samples.RemoveAll(sample => now - sample.LastSeen > Length ||
            (sample.Pod == pod.Uid && (startsOver || sample.Total == pod.Crashes)));
        _samples.Add((pod.Uid, pod.Crashes, now));
        int before = _samples.Where(sample => sample.Pod == pod.Uid).Min(sample => sample.Total);
        return pod with { Crashes = pod.Crashes - before };
    }
}
