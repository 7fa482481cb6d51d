using System.Globalization;
using System.Text.RegularExpressions;

namespace Kv.Primitives;

/// <summary>Reads times and spans as people copy them from <c>date</c>, from logs and from other tools.</summary>
public static partial class TimeText
{
    /// <summary>The zone is required, or the same text would mean different moments on different machines.</summary>
    /// <returns>In UTC; null if the text is no such time.</returns>
    public static DateTime? ParseTime(string text)
    {
        text = text.Trim();
        if (text is ['@', .. var digits] && uint.TryParse(digits, NumberStyles.None, null, out uint seconds))
            return DateTime.UnixEpoch.AddSeconds(seconds);
        if (Time().Match(text) is not { Success: true, Groups: var part })
            return null;
        string Or(string name, string otherwise) => part[name].Success ? part[name].Value : otherwise;
        return DateTimeOffset.TryParseExact(
            $"{part["day"]} {part["minute"]}:{Or("second", "00")}.{Or("fraction", "0")} "
            + $"{Or("hours", "+00")}:{Or("minutes", "00")}",
            "yyyy-MM-dd HH:mm:ss.FFFFFFF zzz",
            CultureInfo.InvariantCulture,
            DateTimeStyles.None,
            out DateTimeOffset time)
            ? time.UtcDateTime
            : null;
    }

    /// <summary>Reads a <see cref="GoDuration"/> that may begin with weeks and days, as in <c>1w2d12h</c>.</summary>
    public static TimeSpan? ParseSpan(string text)
    {
        GroupCollection part = Span().Match(text).Groups;
        int Count(string name) =>
            part[name].Success ? int.Parse(part[name].ValueSpan, CultureInfo.InvariantCulture) : 0;
        string rest = text[part[0].Length..];
        return GoDuration.TryParse(rest.Length == 0 && text.Length > 0 ? "0" : rest, out TimeSpan span)
            ? span + TimeSpan.FromDays((7 * Count("weeks")) + Count("days"))
            : null;
    }

    // Go prints the zone's name after its offset.
    [GeneratedRegex(
        @"\A(?<day>[0-9]{4}-[0-9]{2}-[0-9]{2})[Tt ](?<minute>[0-9]{2}:[0-9]{2})(:(?<second>[0-9]{2})"
        + @"([.,](?<fraction>[0-9]{1,7})[0-9]*)?)? ?"
        + @"([Zz]|UTC|GMT|(?<hours>[+-][0-9]{2})(:?(?<minutes>[0-9]{2}))?( [A-Z]{3,5})?)\z")]
    private static partial Regex Time();

    [GeneratedRegex(@"\A((?<weeks>[0-9]{1,6})w)?((?<days>[0-9]{1,6})d)?")]
    private static partial Regex Span();
}
