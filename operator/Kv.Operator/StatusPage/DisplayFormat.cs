using System.Globalization;
using Kv.Kubernetes.Json;

namespace Kv.Operator.StatusPage;

/// <summary>Formats values for display.</summary>
internal static class DisplayFormat
{
    private static readonly string[] Units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];

    /// <summary>The placeholder for a missing value. Screen readers announce it as "unknown".</summary>
    public static Markup Nothing { get; } = Markup.Of(
        $"""<span class="none">–<span class="unseen">unknown</span></span>""");

    /// <summary>Renders a UTC time, or the placeholder if the time is null. In the browser, the page's script replaces
    /// the text with a relative time, and keeps the exact time as a tooltip.</summary>
    public static Markup Time(DateTime? time)
    {
        if (time is not { } given)
            return Nothing;
        var utc = DateTime.SpecifyKind(given, DateTimeKind.Utc);
        string exact = TimeConverter.ToText(utc);
        string readable = utc.ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);
        return Markup.Of($"""<time datetime="{exact}">{readable}</time>""");
    }

    public static Markup Text(string? text) => string.IsNullOrEmpty(text) ? Nothing : Markup.Of($"{text}");

    /// <summary>Renders a name in code font.</summary>
    public static Markup Code(string? text) =>
        string.IsNullOrEmpty(text) ? Nothing : Markup.Of($"<code>{text}</code>");

    /// <summary>Formats a size for the status page in binary units, such as "1.5 GiB" or "512 MiB".</summary>
    public static string Bytes(long bytes)
    {
        (double value, string unit) = Scale(bytes);
        string format = bytes < 1024 || value >= 100 ? "0" : "0.0";
        return $"{value.ToString(format, CultureInfo.InvariantCulture)} {unit}";
    }

    /// <summary>Formats a member's size from the status with two significant digits, such as "about 410 MiB". The
    /// status follows a size only to within 10% or 64 KiB, so more digits would contradict the chart.</summary>
    public static string RoughBytes(long bytes)
    {
        if (bytes < 1 << 20)
            return "under 1 MiB";
        (double value, string unit) = Scale(bytes);
        double rounded = value >= 100 ? Math.Round(value / 10) * 10 : Math.Round(value, value >= 10 ? 0 : 1);
        return string.Create(CultureInfo.InvariantCulture, $"about {rounded} {unit}");
    }

    public static Markup YesOrNo(bool? answer, string yes, string no) => answer switch
    {
        true => Markup.Of($"""<span class="yes">{StatusIcons.Good}{yes}</span>"""),
        false => Markup.Of($"""<span class="no">{StatusIcons.Bad}{no}</span>"""),
        null => Nothing,
    };

    private static (double Value, string Unit) Scale(long bytes)
    {
        double value = bytes;
        int unit = 0;
        for (; value >= 1024 && unit < Units.Length - 1; unit++)
            value /= 1024;
        return (value, Units[unit]);
    }
}
