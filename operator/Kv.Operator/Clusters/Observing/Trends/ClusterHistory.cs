using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Observing.Trends;

/// <summary>One minute of a cluster. Figures that could not be measured are null.</summary>
/// <param name="Bytes">The size of the largest database.</param>
/// <param name="WritesPerSecond">The growth of the revision.</param>
/// <param name="WriteSeconds">The mean time in which the members served a write.</param>
public readonly record struct ClusterSample(
    DateTimeOffset At, long Bytes, double? WritesPerSecond, double? WriteSeconds);

/// <summary>The last hour of a cluster, sampled from the Status responses that the reconciler already receives. Any
/// thread may read it.</summary>
public sealed class ClusterHistory
{
    public static readonly TimeSpan Length = TimeSpan.FromHours(1);
    public static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private (DateTimeOffset At, IReadOnlyList<ObservedMemberStatus> Answers) _last = (default, []);
    private ClusterSample[] _samples = [];

    /// <summary>Oldest first.</summary>
    public IReadOnlyList<ClusterSample> Samples => Volatile.Read(ref _samples);

    public void Add(DateTimeOffset now, IReadOnlyList<ObservedMemberStatus> answers)
    {
        if (now - _last.At < Interval || answers.Count == 0)
            return;

        // Samples are paired by cluster and member ID, so that the revision jump of a restore is not counted as writes.
        // A restart resets a member's counters, so only counters that grew count for the latency.
        (ObservedMemberStatus Now, ObservedMemberStatus Then)[] pairs = now - _last.At > 2 * Interval
            ? []
            : [.. answers.Join(_last.Answers, each => (each.ClusterId, each.Id), each => (each.ClusterId, each.Id),
                (one, other) => (one, other))];
        double? writes = pairs.Length == 0
            ? null
            : Math.Max(0, pairs.Max(each => each.Now.Revision) - pairs.Max(each => each.Then.Revision)) /
                (now - _last.At).TotalSeconds;
        pairs = [.. pairs.Where(each =>
            each.Now.Writes.Count > each.Then.Writes.Count && each.Now.Writes.Seconds > each.Then.Writes.Seconds)];
        double? seconds = pairs.Length == 0
            ? null
            : pairs.Sum(each => each.Now.Writes.Seconds - each.Then.Writes.Seconds) /
                pairs.Sum(each => each.Now.Writes.Count - each.Then.Writes.Count);
        _last = (now, answers);
        var sample = new ClusterSample(now, answers.Max(each => each.StoreBytes), writes, seconds);
        Volatile.Write(ref _samples, [.. _samples.Where(each => now - each.At < Length), sample]);
    }
}
