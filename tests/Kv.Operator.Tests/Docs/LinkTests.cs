using System.Text.RegularExpressions;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Docs;

/// <summary>Checks the relative links in all Markdown files. Anchors are derived from headings as on GitHub.</summary>
[Quick(ReadsSource = true)]
public sealed partial class LinkTests
{
    [Fact]
    public void Every_relative_link_and_anchor_resolves()
    {
        string[] broken = [.. DocPage.All.SelectMany(page => BrokenLinks(page).Select(link => $"{page.Name}: {link}"))];

        Assert.True(broken.Length == 0, $"Broken links:\n{string.Join('\n', broken)}");
    }

    [Theory]
    [InlineData("[a](missing.md)", true)]
    [InlineData("![a](images/missing.png)", true)]
    [InlineData("[two\nlines](../README.md#missing)", true)]
    [InlineData("[`a`](missing.md \"title\")", true)]
    [InlineData("[a]: missing.md", true)]
    [InlineData("```bash\n# comment\n```\n[a](#comment)", true)]
    [InlineData("[a](../README.md#limits) [b](../charts) [c](https://example.org/missing.md)", false)]
    [InlineData("## 1. Use `kv-node`, now\n[a](#1-use-kv-node-now)", false)]
    [InlineData("# Twice\n# Twice\n[a](#twice-1)", false)]
    [InlineData("`^[a-z](pattern)$`", false)]
    public void Broken_links_are_distinguished_from_working_ones(string text, bool isBroken) =>
        Assert.Equal(isBroken, BrokenLinks(new DocPage("docs/example.md", text)).Any());

    [Theory]
    [InlineData("docs/README.md", "docs")]
    [InlineData("docs/troubleshooting.md", "charts/kv-operator/runbooks")]
    public void An_index_links_to_every_page_of_its_folder(string index, string folder)
    {
        DocPage page = DocPage.All.Single(each => each.Name == index);
        string[] pages = Directory.GetFiles(
            Path.GetFullPath(Path.Combine(ChartFiles.Root, folder)), "*.md", SearchOption.AllDirectories);

        Assert.NotEmpty(pages);
        Assert.Empty(pages.Except(RelativeLinks(page).Append("README.md").Select(link => PathOf(page, link))));
    }

    private static IEnumerable<string> BrokenLinks(DocPage page) =>
        RelativeLinks(page).Where(link => !Resolves(page, link));

    private static IEnumerable<string> RelativeLinks(DocPage page) =>
        Links().Matches(CodeSpans().Replace(CodeBlocks().Replace(page.Text, ""), "code"))
            .Select(match => match.Groups["target"].Value).Where(link => !Scheme().IsMatch(link));

    private static string PathOf(DocPage page, string link) => Path.GetFullPath(
        Path.Combine(ChartFiles.Root, Path.GetDirectoryName(page.Name)!, Uri.UnescapeDataString(link)));

    private static bool Resolves(DocPage page, string link)
    {
        if (link.Split('#', 2) is not [string file, string anchor])
            return Path.Exists(PathOf(page, link));
        if (file.Length == 0)
            return Anchors(page.Text).Contains(anchor);
        string path = PathOf(page, file);
        return File.Exists(path) && Anchors(File.ReadAllText(path)).Contains(anchor);
    }

    private static IEnumerable<string> Anchors(string text) => Headings().Matches(CodeBlocks().Replace(text, ""))
        .Select(heading => Punctuation().Replace(heading.Groups[1].Value, "").Replace(' ', '-').ToLowerInvariant())
        .GroupBy(anchor => anchor)
        .SelectMany(same => same.Select((anchor, index) => index == 0 ? anchor : $"{anchor}-{index}"));

    [GeneratedRegex("(?ms)^ *```.*?^ *```$")]
    private static partial Regex CodeBlocks();

    [GeneratedRegex("`[^`]+`")]
    private static partial Regex CodeSpans();

    [GeneratedRegex(@"(?m)\]\((?<target>[^)\s]+)[^)]*\)|^\[[^\]]+\]: +(?<target>\S+)")]
    private static partial Regex Links();

    [GeneratedRegex("^[a-z]+:")]
    private static partial Regex Scheme();

    [GeneratedRegex("(?m)^#{1,6} +(.*?) *$")]
    private static partial Regex Headings();

    [GeneratedRegex(@"[^\w -]")]
    private static partial Regex Punctuation();
}
