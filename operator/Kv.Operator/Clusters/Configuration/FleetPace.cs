using Kv.Operator.Resources;

namespace Kv.Operator.Clusters.Configuration;

/// <summary>Spaces out the routine work on healthy clusters, so that its total stays the same however many there are.
/// A few clusters get the usual intervals. Changes that a watch reports, and clusters with a problem, never wait for
/// these times.</summary>
public sealed class FleetPace(Func<int> countClusters)
{
    // Each time is per cluster. With 1,000 clusters they come to 3, 2 and 33 minutes. The polls then take
    // about 0.6 cores, which must leave room for repairs.
    private static readonly TimeSpan PollShare = TimeSpan.FromMilliseconds(180);
    private static readonly TimeSpan ReportShare = TimeSpan.FromMilliseconds(120);
    private static readonly TimeSpan RereadShare = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan PollMax = TimeSpan.FromMinutes(3);

    public static FleetPace Usual { get; } = new(() => 0);

    /// <summary>The time within which all objects that are not watched, such as Secrets, are read again.</summary>
    public TimeSpan RereadRound => RereadShare * countClusters();

    /// <summary>How often members and archivers are asked. That costs CPU time, but no API request.</summary>
    public TimeSpan BetweenPolls(TimeSpan usual) =>
        Longer(usual, TimeSpan.FromTicks(Math.Min(PollMax.Ticks, PollShare.Ticks * countClusters())));

    /// <summary>How often a time that advances steadily is written to the status.</summary>
    public TimeSpan BetweenReports(TimeSpan usual) => Longer(usual, ReportShare * countClusters());

    /// <summary>When to read an object again that is not watched. Each key has its own place in the round, so that
    /// what was read together at the operator's start is not due together ever after.</summary>
    /// <param name="key">Such as the cluster's UID.</param>
    public DateTimeOffset NextRead(string key, DateTimeOffset readAt, TimeSpan usual)
    {
        TimeSpan round = RereadRound;
        if (round <= usual)
            return readAt + usual;

        long place = Convert.ToInt64(ShortHash.Of(key)[..8], fromBase: 16) % (long)round.TotalSeconds;
        long sincePlace = (readAt.UtcTicks + (place * TimeSpan.TicksPerSecond)) % round.Ticks;
        return readAt + Longer(usual, round - TimeSpan.FromTicks(sincePlace));
    }

    private static TimeSpan Longer(TimeSpan one, TimeSpan other) => one > other ? one : other;
}
