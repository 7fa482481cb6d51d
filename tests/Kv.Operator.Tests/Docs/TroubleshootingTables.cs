using System.Text.RegularExpressions;
using Kv.Operator.Tests.Programs;
using Kv.Plugin.Advising;

namespace Kv.Operator.Tests.Docs;

/// <summary>Generates the tables of advice in docs/troubleshooting.md from the plugin's advice. The rest of that page
/// is written by hand, and stays as it is.</summary>
internal static class TroubleshootingTables
{
    public const string Page = "docs/troubleshooting.md";

    public static string Write()
    {
        string page = File.ReadAllText(Path.Combine(ChartFiles.Root, Page));
        foreach ((string heading, ReasonAdvice[] entries) in ReasonAdvice.Sections)
        {
            IEnumerable<string> rows =
                entries.Select(each => Row($"`{each.Reason}`", each.Meaning.Markdown, each.Steps.Markdown));
            page = ReplaceTable(page, $"### {heading}", ["Reason", "Meaning", "What to do"], rows);
        }

        return ReplaceTable(page, "## Warnings and other faults", ["It reports", "Steps"], WarningRows());
    }

    /// <summary>Entries with the same advice share a row.</summary>
    private static IEnumerable<string> WarningRows()
    {
        (string Name, string Steps)[] entries =
        [
            .. ProblemAdvice.FoundByPlugin.Concat(ProblemAdvice.ReportedByOperator)
                .Select(each => ($"`{each.Reason}`", StepsCell(each.Steps, each.Reading))),
            .. ConditionAdvice.All.Where(each => each.Steps is not null)
                .Select(each => (NameOf(each), StepsCell(each.Steps!, each.Reading))),
        ];
        return entries.GroupBy(each => each.Steps, each => each.Name)
            .Select(names => Row(string.Join(", ", names), names.Key));
    }

    private static string NameOf(ConditionAdvice condition) => condition.IsSerious
        ? $"A reason of `{condition.Type}`"
        : $"`{condition.Type}={condition.Status}`";

    private static string StepsCell(AdviceText steps, AdviceText? reading)
    {
        string cell = steps.Markdown.Replace(AdviceText.ClusterPlaceholder, "demo", StringComparison.Ordinal);
        return reading is null ? cell : $"{cell} See {reading.Markdown}.";
    }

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
