using System.Globalization;
using System.Text;
using Kv.Operator.Clusters.Observing.Trends;

namespace Kv.Operator.StatusPage;

/// <summary>Draws charts of a cluster's size, write rate and write latency over the last hour. Each chart's vertical
/// axis starts at zero, and the text around the chart gives the latest and the highest value.</summary>
internal static class HistoryCharts
{
    private const int Width = 240;
    private const int Height = 48;
    private const int Margin = 3;

    /// <summary>Renders the status page's three charts for a cluster, or nothing if there are no samples.</summary>
    public static Markup Write(IReadOnlyList<ClusterSample> samples) => samples.Count == 0
        ? Markup.Empty
        : Markup.Of(
            $"""
            <div class="charts">{Chart("Size", samples, each => each.Bytes, bytes => DisplayFormat.Bytes((long)bytes))}
            {Chart("Writes", samples, each => each.WritesPerSecond, rate => $"{Round(rate)}/s")}
            {Chart("Write latency", samples, each => each.WriteSeconds, time => $"{Round(time * 1000)} ms")}
            <p class="period">{Period(samples)}</p></div>
            """);

    /// <summary>Says which time the charts cover. The samples are only in memory, so they cover less than an hour after
    /// a restart of the operator or a change of its leader.</summary>
    private static Markup Period(IReadOnlyList<ClusterSample> samples) =>
        samples[^1].At - samples[0].At >= ClusterHistory.Length - (2 * ClusterHistory.Interval)
            ? Markup.Of($"The charts show the last hour.")
            : Markup.Of($"Measuring began {DisplayFormat.Time(samples[0].At.UtcDateTime)}.");

    /// <summary>Renders one small SVG line chart of the last hour for the status page, with the latest and the highest
    /// value as text. The newest sample is at the right edge.</summary>
    /// <param name="read">Returns the value to plot from a sample; null if the sample lacks it.</param>
    /// <param name="show">Formats a value with its unit.</param>
    private static Markup Chart(
        string name, IReadOnlyList<ClusterSample> samples, Func<ClusterSample, double?> read, Func<double, string> show)
    {
        double? peak = samples.Max(read);
        var line = new StringBuilder();
        DateTimeOffset? previousAt = null;
        foreach (ClusterSample sample in samples.Where(each => read(each) is not null))
        {
            double x = Width * (1 - ((samples[^1].At - sample.At) / ClusterHistory.Length));
            double rise = peak > 0 ? (Height - (2 * Margin)) * read(sample)!.Value / peak.Value : 0;
            double y = Height - Margin - rise;

            // The chart's line has a gap where a sample is missing: the SVG path then moves (M) to the next point
            // instead of drawing a line (L). The empty segment "h0" makes a point visible even if no line follows.
            bool continues = sample.At - previousAt < 1.9 * ClusterHistory.Interval;
            line.Append(CultureInfo.InvariantCulture, $"{(continues ? "L" : "M")}{x:0} {y:0}{(continues ? "" : "h0")}");
            previousAt = sample.At;
        }

        Markup last = DisplayFormat.Text(read(samples[^1]) is { } value ? show(value) : null);
        string highest = peak is null ? "not measured yet" : $"peak {show(peak.Value)}";
        return Markup.Of(
            $"""
            <figure><figcaption>{name} <b>{last}</b></figcaption>
            <svg aria-hidden="true" viewBox="0 0 {Width + Margin} {Height}" preserveAspectRatio="none">
            <path d="{line.ToString()}"/></svg>
            <p>{highest}</p></figure>
            """);
    }

    private static string Round(double value) =>
        value.ToString(value >= 10 ? "#,0" : "0.##", CultureInfo.InvariantCulture);
}
