using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration.Times;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Reads spec.rolloutWindows, the recurring periods in which the operator may restart members for a rolling
/// update.</summary>
internal static class RolloutWindows
{
    /// <summary>Returns when the next of spec.rolloutWindows opens. Those windows are the recurring periods in which
    /// the operator may restart members. Returns null if a window is open now, or if the spec has no windows.</summary>
    /// <exception cref="FormatException">A window is invalid.</exception>
    public static DateTimeOffset? NextOpening(KvClusterSpec spec, DateTimeOffset now)
    {
        // The search for each window's opening starts one window length ago, so that it also finds a window that is
        // still open.
        DateTimeOffset? first = spec.RolloutWindows?.Min(window => CronSchedule.Parse(window.Schedule, window.TimeZone)
            .Next(now - LengthOf(window)));
        return first > now ? first : null;
    }

    /// <summary>Returns the message for the status if a schedule, time zone or duration in spec.rolloutWindows is
    /// invalid; otherwise null.</summary>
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
