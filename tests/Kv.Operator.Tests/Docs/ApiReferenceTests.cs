using System.Text.RegularExpressions;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Docs;

[Quick(ReadsSource = true)]
public sealed partial class ApiReferenceTests
{
    [Fact]
    public Task The_API_reference_is_up_to_date() => MustBeCurrentAsync("docs/api.md", ApiReference.Write());

    [Fact]
    public async Task The_command_reference_is_up_to_date() =>
        await MustBeCurrentAsync(CommandReference.Page, await CommandReference.WriteAsync());

    [Fact]
    public Task The_metric_reference_is_up_to_date() =>
        MustBeCurrentAsync("docs/reference/metrics.md", MetricReference.Write());

    [Fact]
    public Task The_troubleshooting_tables_are_up_to_date() =>
        MustBeCurrentAsync(TroubleshootingTables.Page, TroubleshootingTables.Write());

    [Fact]
    public void Every_annotation_label_and_finalizer_is_in_the_reference()
    {
        string page = DocPage.All.Single(each => each.Name == "docs/reference/annotations.md").Text;
        string[] names =
        [
            .. SourcesIn("operator").SelectMany(source => OwnName().Matches(source))
                .Select(name => name.Groups[1].Value)
                .Except(["v1", "kv-operator"]), // the API version and the name of the controller
        ];

        Assert.InRange(names.Length, 20, 200);
        Assert.All(names, name => Assert.Contains($"`kvoperator.io/{name}`", page, StringComparison.Ordinal));
    }

    /// <summary>Finds properties that lack a Description attribute.</summary>
    [Fact]
    public void Every_field_has_a_description()
    {
        string[] unexplained =
        [
            .. Rows().Matches(ApiReference.Write())
                .Where(row => row.Groups[2].Value.Trim().Length == 0).Select(row => row.Groups[1].Value),
        ];

        Assert.Empty(unexplained);
    }

    [Fact]
    public void Each_bookkeeping_field_exists_and_is_listed_only_apart()
    {
        string[] sections = ApiReference.Write().Split("\n### ");

        foreach ((string kind, string[] fields) in Bookkeeping.Fields)
        {
            foreach (string row in fields.Select(field => $"| `status.{field}` |"))
            {
                Assert.Contains(row, Section($"{kind} bookkeeping"), StringComparison.Ordinal);
                Assert.DoesNotContain(row, Section($"{kind} status"), StringComparison.Ordinal);
            }
        }

        string Section(string title) => sections.Single(each => each.StartsWith(title, StringComparison.Ordinal));
    }

    internal static IEnumerable<string> SourcesIn(string folder) =>
        Directory.GetFiles(Path.Combine(ChartFiles.Root, folder), "*.cs", SearchOption.AllDirectories)
            .Select(File.ReadAllText);

    private static async Task MustBeCurrentAsync(string page, string text)
    {
        string path = Path.Combine(ChartFiles.Root, page);
        if (Environment.GetEnvironmentVariable("KV_REWRITE") == "1")
            await File.WriteAllTextAsync(path, text);

        Assert.True(await File.ReadAllTextAsync(path) == text, $"{page} is stale; run tests/tools/regenerate.sh.");
    }

    [GeneratedRegex(@"""(?:kvoperator\.io/|\{(?:Names\.)?(?:Prefix|Group)\}/?)([a-z][-a-z0-9]*)""")]
    private static partial Regex OwnName();

    [GeneratedRegex(@"(?m)^\| `([^`]+)` \|[^|]*\|[^|]*\|([^|]*)\|")]
    private static partial Regex Rows();
}
