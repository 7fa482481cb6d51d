using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Observing.Trends;

/// <summary>The figures of a cluster for one minute, for the charts of the status page. A figure that could not be
/// measured is null.</summary>
/// <param name="Bytes">The size of the largest database among the members.</param>
/// <param name="WritesPerSecond">The growth of the store's revision per second.</param>
/// <param name="WriteSeconds">The mean time in which the members served a write.</param>
public readonly record struct ClusterSample(
    DateTimeOffset At, long Bytes, double? WritesPerSecond, double? WriteSeconds);

/// <summary>Keeps a cluster's figures for the last hour. The figures come from the answers that the members give in
/// each pass anyway. Any thread may read the samples.</summary>
public sealed class ClusterHistory
{
    public static readonly TimeSpan Length = TimeSpan.FromHours(1);
    public static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private (DateTimeOffset At, IReadOnlyList<ObservedMemberStatus> Answers) _last = (default, []);
    private ClusterSample[] _samples = [];

    /// <summary>The samples of the last hour, the oldest first.</summary>
    public IReadOnlyList<ClusterSample> Samples => Volatile.Read(ref _samples);

    /// <summary>Adds a sample from the members' answers, unless the last sample is less than a minute old.</summary>
    public void Add(DateTimeOffset now, IReadOnlyList<ObservedMemberStatus> answers)
    {
        TimeSpan elapsed = now - _last.At;
        if (elapsed < Interval || answers.Count == 0)
            return;

        AnswerPair[] pairs = elapsed > 2 * Interval ? [] : Pair(answers, _last.Answers);
        var sample = new ClusterSample(
            now, answers.Max(each => each.StoreBytes), WritesPerSecond(pairs, elapsed), MeanWriteSeconds(pairs));
        _last = (now, answers);
        Volatile.Write(ref _samples, [.. _samples.Where(each => now - each.At < Length), sample]);
    }

    /// <summary>Pairs each member's answer with its earlier answer. The cluster's ID must match too, so that the jump
    /// of the revision in a restore is not counted as writes.</summary>
    private static AnswerPair[] Pair(IEnumerable<ObservedMemberStatus> now, IEnumerable<ObservedMemberStatus> then) =>
    [
        .. now.Join(
            then,
            each => (each.ClusterId, each.Id),
            each => (each.ClusterId, each.Id),
            (later, earlier) => new AnswerPair(later, earlier)),
    ];

    /// <summary>Returns how fast the store's revision has grown between the members' earlier and present answers; null
    /// if no member has answered both times.</summary>
    private static double? WritesPerSecond(AnswerPair[] pairs, TimeSpan elapsed)
    {
        if (pairs.Length == 0)
            return null;
        long growth = pairs.Max(each => each.Now.Revision) - pairs.Max(each => each.Then.Revision);
        return Math.Max(0, growth) / elapsed.TotalSeconds;
    }

    /// <summary>Returns the mean duration of the writes between two answers; null if no member has served a write. A
    /// restart resets a member's counters, so only the members whose counters have grown count.</summary>
    private static double? MeanWriteSeconds(AnswerPair[] pairs)
    {
        AnswerPair[] grown =
        [
            .. pairs.Where(each =>
                each.Now.Writes.Count > each.Then.Writes.Count && each.Now.Writes.Seconds > each.Then.Writes.Seconds),
        ];
        if (grown.Length == 0)
            return null;
        return grown.Sum(each => each.Now.Writes.Seconds - each.Then.Writes.Seconds) /
            grown.Sum(each => each.Now.Writes.Count - each.Then.Writes.Count);
    }

    private sealed record AnswerPair(ObservedMemberStatus Now, ObservedMemberStatus Then);
}
