using System.Globalization;

namespace Kv.Operator.Clusters.Configuration.Times;

/// <summary>Parses durations such as 90m, 12h, 30d and 4w.</summary>
public static class DurationText
{
    /// <summary>Parses a number from 1 to 999,999 that is followed by m, h, d or w. Returns null for any other
    /// text.</summary>
    public static TimeSpan? Parse(string? text)
    {
        if (string.IsNullOrEmpty(text))
            return null;
        ReadOnlySpan<char> digits = text.AsSpan(0, text.Length - 1);
        if (!int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int number))
            return null;
        return text[^1] switch
        {
            _ when number is 0 or > 999_999 => null,
            'm' => TimeSpan.FromMinutes(number),
            'h' => TimeSpan.FromHours(number),
            'd' => TimeSpan.FromDays(number),
            'w' => TimeSpan.FromDays(7L * number),
            _ => null,
        };
    }
}
