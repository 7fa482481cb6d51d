using System.Text.RegularExpressions;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Docs;

/// <summary>Every documented command must be run, covered by a named test, or exempted with a reason.</summary>
[Quick(ReadsSource = true)]
public sealed partial class CommandTableTests
{
    [Fact]
    public void Every_command_has_its_line_in_the_table_and_every_line_a_command()
    {
        string[] unknown =
        [
            .. DocCommand.All.Where(command => CommandTable.LineOf(command) < 0)
                .Select(command => $"{command.Document}: {command.Text}"),
        ];
        string[] unused =
        [
            .. CommandTable.Lines.Index()
                .Where(line => DocCommand.All.All(command => CommandTable.LineOf(command) != line.Index))
                .Select(line => line.Item.Begins),
        ];

        Assert.Empty(unknown);
        Assert.Empty(unused);
        Assert.Empty(CommandTable.Names.Except(DocCommand.Named));
        Assert.Empty(DocCommand.Unmarked);
    }

    [Fact]
    public void No_command_of_a_task_page_is_only_parsed_and_each_sample_is_compared()
    {
        string[] pages =
        [
            .. DocPage.All.Select(page => page.Name).Where(name =>
                TaskPageTable.Pages.Any(start => name.StartsWith(start, StringComparison.Ordinal))),
        ];
        Verification[] runs = [.. TaskPageTable.Lines.Select(line => line.Verification)];
        Verification[] onHosts = [.. TaskPageTable.DamageOnHosts.Select(line => line.Verification)];
        IEnumerable<DocCommand> samples = pages
            .SelectMany(page => PageSample.On(page).Select(each => new DocCommand(page, each.Text, each.Offset)))
            .Where(sample => !onHosts.Contains(CommandTable.VerificationOf(sample)!));

        Assert.All(
            DocCommand.All.Where(command => pages.Contains(command.Document)),
            command => Assert.Contains(CommandTable.VerificationOf(command), runs));
        Assert.All(samples, sample => Assert.Contains(
            ".MustBeComplete()",
            File.ReadAllText(Path.Combine(ChartFiles.Root, "tests", CommandTable.VerificationOf(sample)!.File)),
            StringComparison.Ordinal));
    }

    [Fact]
    public void Tests_named_in_the_command_table_exist()
    {
        foreach ((_, Verification how) in CommandTable.Lines.Where(line => line.Verification.File.Length > 0))
        {
            string source = File.ReadAllText(Path.Combine(ChartFiles.Root, "tests", how.File));
            Assert.Matches($@"\[(Fact|RealFact|Theory)[^;]*? {how.Method}\(", source);
        }
    }

    /// <summary>The docs cite tests as evidence, so those tests must exist.</summary>
    [Fact]
    public void Test_classes_named_in_the_docs_exist()
    {
        string pages = string.Join('\n', DocPage.All
            .Where(page => page.Name.StartsWith("docs/", StringComparison.Ordinal)).Select(page => page.Text));
        string sources = string.Join('\n', Directory.EnumerateFiles(
            Path.Combine(ChartFiles.Root, "tests"), "*.cs", SearchOption.AllDirectories).Select(File.ReadAllText));
        string[] named =
        [
            .. TestNames().Matches(pages).Select(match => match.Groups[1].Value).Distinct(),
        ];

        Assert.NotEmpty(named);
        Assert.All(named, name => Assert.Contains($" class {name}", sources, StringComparison.Ordinal));
    }

    [GeneratedRegex(@"`(\w+(?:Tests|Scenarios))`")]
    private static partial Regex TestNames();
}
