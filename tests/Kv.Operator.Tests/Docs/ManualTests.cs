using System.Text.RegularExpressions;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Programs;
using Kv.Plugin.Advising;
using Kv.Testing;

namespace Kv.Operator.Tests.Docs;

/// <summary>Rules that hold for the manual as a whole.</summary>
[Quick(ReadsSource = true)]
public sealed class ManualTests
{
    [Fact]
    public void Every_problem_that_blocks_the_operator_or_that_the_plugin_finds_has_a_row_with_its_steps()
    {
        string[] foundByPlugin = [.. ProblemAdvice.All.Select(each => each.Reason)];
        string firstCells = string.Concat(Find(TextOf(TroubleshootingTables.Page), @"(?m)^\|([^|]+)\|"));

        Assert.Contains("StaleStatus", foundByPlugin);
        Assert.All(
            foundByPlugin.Concat(Enum.GetNames<BlockReason>()),
            name => Assert.Contains($"`{name}`", firstCells, StringComparison.Ordinal));
    }

    [Fact]
    public void The_glossary_defines_each_word_once()
    {
        string[] words =
        [
            .. Find(TextOf("docs/concepts/glossary.md"), @"(?m)^\| ([^|]+) \|").Where(cell => cell != "Word")
                .SelectMany(cell => cell.Split(", ")),
        ];

        Assert.Contains("standby", words);
        Assert.Distinct(words);
    }

    private static string TextOf(string name) => DocPage.All.Single(page => page.Name == name).Text;

    private static string[] Find(string text, string pattern) =>
        [.. Regex.Matches(text, pattern).Select(match => match.Groups[1].Value)];
}
