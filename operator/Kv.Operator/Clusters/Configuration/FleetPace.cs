using Kv.Operator.Resources;

namespace Kv.Operator.Clusters.Configuration;

/// <summary>Lengthens the intervals of routine work on healthy clusters as the number of clusters grows, so that the
/// operator's total load stays the same. With only a few clusters, the usual intervals apply. Changes that a watch
/// reports, and clusters with a problem, never wait for these intervals.</summary>
public sealed class FleetPace(Func<int> countClusters)
{
    // Each of these times is multiplied by the number of clusters to give an interval. With 1,000 clusters, the
    // intervals are 3, 2 and 33 minutes. Polling then takes about 0.6 cores, which must leave enough CPU for repairs.
    private static readonly TimeSpan PollShare = TimeSpan.FromMilliseconds(180);
    private static readonly TimeSpan ReportShare = TimeSpan.FromMilliseconds(120);
    private static readonly TimeSpan RereadShare = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan PollMax = TimeSpan.FromMinutes(3);

    public static FleetPace Usual { get; } = new(() => 0);

    /// <summary>The time within which all objects that are not watched, such as Secrets, are read again.</summary>
    public TimeSpan RereadRound => RereadShare * countClusters();

    /// <summary>Returns the interval at which the operator polls a healthy cluster's members and its archiver. A poll
    /// costs CPU time, but no request to the API server.</summary>
    /// <param name="usual">The interval for an operator with few clusters, which is also the minimum.</param>
    public TimeSpan BetweenPolls(TimeSpan usual) =>
        Longer(usual, TimeSpan.FromTicks(Math.Min(PollMax.Ticks, PollShare.Ticks * countClusters())));

    /// <summary>Returns the interval at which the operator updates a timestamp in the status that advances all the
    /// time, and would otherwise cause a write in every pass.</summary>
    /// <param name="usual">The interval for an operator with few clusters, which is also the minimum.</param>
    public TimeSpan BetweenReports(TimeSpan usual) => Longer(usual, ReportShare * countClusters());

    /// <summary>Returns when to read an object again that the operator does not watch. Each key has its own offset
    /// within <see cref="RereadRound"/>, so that objects that were all read at the operator's start do not keep falling
    /// due at the same time.</summary>
    /// <param name="key">Any stable text from which the offset is derived, such as the cluster's UID.</param>
    /// <param name="readAt">When the object was last read.</param>
    /// <param name="usual">The interval for an operator with few clusters, which is also the minimum.</param>
    public DateTimeOffset NextRead(string key, DateTimeOffset readAt, TimeSpan usual)
    {
        TimeSpan round = RereadRound;
        if (round <= usual)
            return readAt + usual;

        long offsetSeconds = Convert.ToInt64(ShortHash.Of(key)[..8], fromBase: 16) % (long)round.TotalSeconds;
        long ticksIntoRound = (readAt.UtcTicks + (offsetSeconds * TimeSpan.TicksPerSecond)) % round.Ticks;
        TimeSpan untilRoundEnds = round - TimeSpan.FromTicks(ticksIntoRound);
        return readAt + Longer(usual, untilRoundEnds);
    }

    private static TimeSpan Longer(TimeSpan one, TimeSpan other) => one > other ? one : other;
}
