using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration.Times;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Reads spec.rolloutWindows.</summary>
internal static class RolloutWindows
{
    /// <summary>When the next window opens; null if one is open, or there are none.</summary>
    /// <exception cref="FormatException">A window is invalid.</exception>
    public static DateTimeOffset? NextOpening(KvClusterSpec spec, DateTimeOffset now)
    {
        DateTimeOffset? first = spec.RolloutWindows?.Min(window => CronSchedule.Parse(window.Schedule, window.TimeZone)
            .Next(now - LengthOf(window)));
        return first > now ? first : null;
    }

    public static string? ProblemOf(KvClusterSpec spec)
    {
        try
        {
            _ = NextOpening(spec, DateTimeOffset.UnixEpoch);
            return null;
        }
        catch (FormatException exception)
        {
            return $"spec.rolloutWindows is not valid: {exception.Message}.";
        }
    }

    private static TimeSpan LengthOf(RolloutWindow window) =>
        DurationText.Parse(window.Duration) is { TotalDays: <= 366 } length
            ? length
            : throw new FormatException($"'{window.Duration}' is not a duration of at most a year, such as 90m or 4h");
}
