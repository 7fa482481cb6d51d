using System.Text.RegularExpressions;
using Kv.Operator.Tests.Programs;

namespace Kv.Operator.Tests.Docs;

public sealed partial class ApiReferenceTests
{
    private const string Rewrite = "KV_REWRITE";

    [Fact]
    public async Task The_API_reference_is_up_to_date()
    {
        string path = Path.Combine(ChartFiles.Root, "docs", "api.md");
        string text = ApiReference.Write();
        if (Environment.GetEnvironmentVariable(Rewrite) == "1")
            await File.WriteAllTextAsync(path, text);

        Assert.True(await File.ReadAllTextAsync(path) == text, $"docs/api.md is stale; run with {Rewrite}=1.");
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

    [GeneratedRegex(@"(?m)^\| `([^`]+)` \|[^|]*\|[^|]*\|([^|]*)\|")]
    private static partial Regex Rows();
}
