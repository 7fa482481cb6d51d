using System.Text.RegularExpressions;
using Kv.Operator.Tests.Programs;

namespace Kv.Operator.Tests.Docs;

/// <summary>A text block in which a page shows what a command prints.</summary>
/// <param name="Offset">Its position in the page.</param>
internal sealed partial record PageSample(int Offset, string Text)
{
    public static PageSample[] On(string page) =>
    [
        .. Blocks().Matches(DocPage.All.Single(each => each.Name == page).Text)
            .Select(block => new PageSample(block.Index, block.Groups[1].Value)),
    ];

    /// <summary>A sample is an excerpt: each of its lines must be a whole line of the output, in the same order. Three
    /// dots, IDs and numbers are wildcards, except in a member's name and in a count such as "3 of 3".</summary>
    /// <returns>The first line that the output lacks; null if it has all.</returns>
    public string? FindMissingLine(string output)
    {
        string[] printed = LinesOf(output);
        int next = 0;
        foreach (string line in LinesOf(Text).Where(line => line != "..."))
        {
            var pattern = new Regex($"^{Parts().Replace(line, PatternOf)}$");
            next = Array.FindIndex(printed, next, pattern.IsMatch) + 1;
            if (next == 0)
                return line;
        }

        return null;
    }

    private static string PatternOf(Match part) => part switch
    {
        _ when part.Groups["dots"].Success => ".*",
        _ when part.Groups["id"].Success => "[0-9a-f]+",
        _ when part.Groups["number"].Success => "[0-9]+",
        _ => Regex.Escape(part.Value),
    };

    private static string[] LinesOf(string text) =>
        [.. text.Split('\n').Select(line => Spaces().Replace(line.Trim(), " ")).Where(line => line.Length > 0)];

    [GeneratedRegex("(?ms)^```text\n(.*?)^```$")]
    private static partial Regex Blocks();

    [GeneratedRegex(@"(?<dots> ?\.\.\.)|\d of \d|[a-z]-\d\b|(?<id>\b[0-9a-f]{8,16}\b)|(?<number>\d+)|.")]
    private static partial Regex Parts();

    [GeneratedRegex(" +")]
    private static partial Regex Spaces();
}
