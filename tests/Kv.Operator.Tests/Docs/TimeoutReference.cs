using System.Globalization;
using System.Text.RegularExpressions;

namespace Kv.Operator.Tests.Docs;

/// <summary>Generates the figures of the page on timeouts. The sentences stay in the page, where each figure is
/// followed by an HTML comment that names its constant, in a form that <see cref="SourceConstants"/> can evaluate.
/// A figure without a constant has a comment that begins with "flag:", "field:" or "formula:" instead.</summary>
internal static partial class TimeoutReference
{
    public const string Page = "docs/reference/timeouts.md";

    /// <summary>Returns the page with the current value of each constant.</summary>
    public static string Write(string page, SourceConstants constants) =>
        Figure().Replace(page, figure => WriteFigure(figure, constants));

    /// <summary>Finds the table rows whose second column has a number that does not name its origin.</summary>
    public static string[] FindRowsWithoutOrigin(string page) =>
        [.. page.Split('\n').Where(line => line.StartsWith('|') && HasNumberWithoutOrigin(line.Split('|')[2]))];

    /// <summary>Finds the comments that follow no figure, and would therefore check nothing.</summary>
    public static string[] FindStrayComments(string page) =>
        [.. Figure().Replace(page, "").Split('\n').Where(line => line.Contains("<!--", StringComparison.Ordinal))];

    private static bool HasNumberWithoutOrigin(string cell) =>
        CodeOrLinkTarget().Replace(Figure().Replace(cell, ""), "").Any(char.IsAsciiDigit);

    private static string WriteFigure(Match figure, SourceConstants constants)
    {
        string origin = figure.Groups["origin"].Value;
        if (OtherOrigin().IsMatch(origin))
            return figure.Value;

        decimal value = constants.Evaluate(origin);
        string unit = figure.Groups["unit"].Value;

        // The figure keeps its unit, unless the value is no longer a whole number of that unit.
        if (value % SizeOf(unit) != 0)
            unit = SmallestUnitFor(unit);

        decimal count = value / SizeOf(unit);
        bool isWord = unit is " second" or " minute" or " hour" or " day" or " byte";
        string plural = isWord && count != 1 ? "s" : "";
        return $"{count.ToString("#,0.###", CultureInfo.InvariantCulture)}{unit}{plural}<!-- {origin} -->";
    }

    private static string SmallestUnitFor(string unit) => unit switch
    {
        " minute" or " hour" or " day" => " second",
        " KiB" or " MiB" or " GiB" or "Mi" or "Gi" => " byte",
        _ => unit,
    };

    private static int SizeOf(string unit) => unit switch
    {
        " minute" => 60,
        " hour" => 3600,
        " day" => 86_400,
        " KiB" => 1 << 10,
        " MiB" or "Mi" => 1 << 20,
        " GiB" or "Gi" => 1 << 30,
        _ => 1,
    };

    [GeneratedRegex(
        @"\d+(,\d{3})*(\.\d+)?((?<unit> (second|minute|hour|day|byte))s?|(?<unit> [KMG]iB|[MG]i))?"
        + "<!-- (?<origin>.+?) -->")]
    private static partial Regex Figure();

    [GeneratedRegex(@"^(flag|field|formula): \S")]
    private static partial Regex OtherOrigin();

    [GeneratedRegex(@"`[^`]*`|\]\([^)]*\)")]
    private static partial Regex CodeOrLinkTarget();
}
