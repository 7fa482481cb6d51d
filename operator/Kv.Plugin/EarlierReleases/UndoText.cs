using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Kv.Plugin.EarlierReleases;

/// <summary>Converts the text that <c>archive undo</c> prints in earlier images to the JSON lines of later ones.
/// </summary>
internal static partial class UndoText
{
    private const string Point = "# back to ";

    /// <summary>Converts one line of the text output to JSON.</summary>
    /// <param name="tryParse">Parses the JSON that is embedded in a line.</param>
    /// <returns>Null if the line is not part of the result, for example an error message.</returns>
    public static JsonObject? ToJson(string line, Func<string, JsonNode?> tryParse)
    {
        if (line.StartsWith(Point, StringComparison.Ordinal))
            return new JsonObject { ["point"] = tryParse(line[Point.Length..]) };
        if (Key().Match(line) is { Success: true } key)
            return new JsonObject { ["action"] = key.Groups[1].Value, ["key"] = key.Groups[2].Value };
        if (Summary().Match(line) is not { Success: true } summary)
            return null;
        var counts = new JsonObject();
        foreach (Match count in Count().Matches(line))
            counts[count.Groups[2].Value] = long.Parse(count.Groups[1].ValueSpan, CultureInfo.InvariantCulture);
        return new JsonObject { ["comparedRevision"] = summary.Groups["revision"].Value, ["counts"] = counts };
    }

    [GeneratedRegex("""^([a-z-]+) "(.*)"$""")]
    private static partial Regex Key();

    [GeneratedRegex(@"^# (done: |.* --apply=(?<revision>\d+)$)")]
    private static partial Regex Summary();

    [GeneratedRegex(@"(\d+) ([a-z-]+)")]
    private static partial Regex Count();
}
