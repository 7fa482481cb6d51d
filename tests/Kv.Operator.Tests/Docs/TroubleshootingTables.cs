extern alias plugin;

using System.Text.RegularExpressions;
using Kv.Operator.Tests.Programs;
using Kv.Plugin.Advising;
using plugin::Kv.Operator.Problems;

namespace Kv.Operator.Tests.Docs;

/// <summary>Generates the tables of advice in docs/troubleshooting.md from the advice in the code. The rest of that
/// page is written by hand, and stays as it is.</summary>
internal static class TroubleshootingTables
{
    public const string Page = "docs/troubleshooting.md";

    public static string Write()
    {
        string page = File.ReadAllText(Path.Combine(ChartFiles.Root, Page));
        foreach ((string heading, ReasonAdvice[] entries) in ReasonAdvice.Sections)
        {
            IEnumerable<string> rows = entries.Select(each =>
                Row($"`{each.Reason}`", each.Urgency, each.Meaning.Markdown, each.Steps.Markdown));
            page = ReplaceTable(page, $"### {heading}", ["Reason", "Urgency", "Meaning", "What to do"], rows);
        }

        return ReplaceTable(page, "## Other problems", ["Reason", "Urgency", "What to do"], OtherRows());
    }

    /// <summary>Kinds with the same urgency and advice share a row.</summary>
    private static IEnumerable<string> OtherRows() => ProblemAdvice.All.Concat(ObservedKinds.All)
        .Concat(DerivedKinds.All)
        .OrderBy(kind => ProblemList.RankOf(kind.Urgency))
        .GroupBy(kind => (kind.Urgency, Steps: StepsOf(kind)), kind => $"`{kind.Reason}`")
        .Select(names => Row(string.Join(", ", names), names.Key.Urgency, names.Key.Steps));

    private static string StepsOf(ProblemKind kind) =>
        $"{AdviceText.Fill(kind.Steps.Markdown, "demo")} See {kind.Reading.Markdown}.";

    private static string Row(params string[] cells) => $"| {string.Join(" | ", cells)} |\n";

    /// <summary>Replaces the first table in the section with the given heading.</summary>
    private static string ReplaceTable(string page, string heading, string[] columns, IEnumerable<string> rows)
    {
        Group old = Regex.Match(page, $@"\n{Regex.Escape(heading)}\n(?:\n|[^|#\n].*\n)*((?:\|.*\n)+)").Groups[1];
        Assert.True(old.Success, $"{Page} has no table under the heading {heading}.");
        string rule = $"|{string.Concat(columns.Select(_ => "---|"))}\n";
        return page[..old.Index] + Row(columns) + rule + string.Concat(rows) + page[(old.Index + old.Length)..];
    }
}
