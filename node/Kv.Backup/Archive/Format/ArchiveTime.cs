using System.Globalization;
using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Converts the times of marks, which are Unix milliseconds.</summary>
public static class ArchiveTime
{
    public static long ToMark(DateTime time) => (time - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMillisecond;

    public static DateTime ToTime(long mark) => DateTime.UnixEpoch.AddTicks(mark * TimeSpan.TicksPerMillisecond);

    public static DateTime Now(TimeProvider clock) => ToTime(clock.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>Describes a clock skew for a message, for example "5s ahead of".</summary>
    public static string SkewText(long milliseconds) =>
        GoDuration.Format(TimeSpan.FromSeconds(Math.Round(Math.Abs(milliseconds) / 1000.0)))
        + (milliseconds > 0 ? " ahead of" : " behind");

    /// <summary>Formats a time in a form that --to-time accepts.</summary>
    public static string ToText(long mark) =>
        ToTime(mark).ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture);
}
