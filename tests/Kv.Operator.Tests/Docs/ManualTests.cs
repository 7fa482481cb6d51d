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
    public void Only_the_upgrade_pages_name_earlier_releases()
    {
        // The index links to those pages, and the table of platforms says which release was tested on each.
        string[] exempt = ["docs/operate/upgrade", "docs/internals/", "docs/README.md", "docs/reference/platforms.md"];
        IEnumerable<DocPage> pages = DocPage.All.Where(page => Regex.IsMatch(page.Name, "^(docs/|charts/|README)"))
            .Where(page => !exempt.Any(start => page.Name.StartsWith(start, StringComparison.Ordinal)));
        Version current = typeof(BlockReason).Assembly.GetName().Version!;

        Assert.All(pages.Select(page => page.Name), name => Assert.DoesNotContain(
            Find(TextOf(name), @"(?<![.\d])(10\.\d+)\.\d+(?!\.?\d)"),
            release => Version.Parse(release).Minor < current.Minor));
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
