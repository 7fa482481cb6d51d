using System.Text;
using System.Text.RegularExpressions;
using Kv.Operator.Tests.Programs;

namespace Kv.Operator.Tests.Docs;

/// <summary>A command that the documentation asks readers to run.</summary>
/// <param name="Document">The page that contains it.</param>
/// <param name="Text">The shell text, including continuation lines.</param>
/// <param name="Offset">The position of its code block or code span in the page.</param>
public sealed partial record DocCommand(string Document, string Text, int Offset = 0)
{
    private const string Shell = "bash";

    private const string Names =
        "kubectl|helm|dotnet|etcdctl|etcdutl|kv-node|kv-operator|docker|curl|tests/[^ `]+\\.sh|charts/[^ `]+\\.sh";

    /// <summary>A sentence about kv-node: its second word is neither a flag nor a subcommand.</summary>
    private const string Sentence =
        @"kv-node (?!(?:snapshot|archive|hashkv|defrag|check|copy|probe|version)\b)[a-z]";

    /// <summary>Fixture notes, benchmark results and generated help, which ask readers to run nothing.</summary>
    private static readonly string[] Others = ["tests/fixtures/", "tests/Kv.Benchmarks/", CommandReference.Page];

    /// <summary>All commands in document order: those in code blocks, and inline ones that are more than a mention.
    /// </summary>
    public static IReadOnlyList<DocCommand> All { get; } =
    [
        .. Texts().SelectMany(each => InBlocks(each.Text).Concat(InSentences(each.Text))
            .OrderBy(found => found.Index).SelectMany(found => Split(each.Name, found.Text.Split('\n'))
                .Select(command => command with { Offset = found.Index }))),
    ];

    /// <summary>Commands that appear inline in sentences.</summary>
    public static IReadOnlyList<string> Named { get; } =
        [.. Texts().SelectMany(each => Spans(each.Text).Select(span => span.Text)).Distinct()];

    /// <summary>Lines that look like commands but are not in a bash code block.</summary>
    public static IReadOnlyList<string> Unmarked { get; } =
    [
        .. Texts().SelectMany(each => Blocks().Matches(each.Text).Where(block => block.Groups[1].Value != Shell)
            .Select(block => block.Value).Append(Blocks().Replace(each.Text, ""))
            .SelectMany(text => Programs().Matches(text).Select(line => $"{each.Name}: {line.Value}"))),
    ];

    public bool IsOfPlugin => Text.StartsWith("kubectl kv ", StringComparison.Ordinal);

    /// <summary>The last heading above the command.</summary>
    public string Section => SectionAt(Document, Offset);

    public static string SectionAt(string page, int offset)
    {
        string before = DocPage.All.Single(each => each.Name == page).Text[..offset];

        // A comment in a block of YAML or shell looks like a heading, so the blocks are left out.
        string prose = FencedBlocks().Replace(before, "");
        return Headings().Matches(prose)[^1].Groups[1].Value;
    }

    /// <summary>A page's commands, without those of the plugin, which the page offers as an alternative.</summary>
    public static string[] On(string page) =>
        [.. All.Where(each => each.Document == page && !each.IsOfPlugin).Select(each => each.Text)];

    private static IEnumerable<DocPage> Texts() =>
        DocPage.All.Where(page => !Others.Any(folder => page.Name.StartsWith(folder, StringComparison.Ordinal)));

    private static IEnumerable<(int Index, string Text)> InBlocks(string text) => Blocks().Matches(text)
        .Where(block => block.Groups[1].Value == Shell)
        .Select(block => (block.Index, block.Groups[2].Value.TrimEnd('\n')));

    private static IEnumerable<(int Index, string Text)> InSentences(string text) =>
        Spans(text).Where(span => !CommandTable.Names.Contains(span.Text));

    private static IEnumerable<(int Index, string Text)> Spans(string text) =>
        // Replace code blocks with spaces to preserve the offsets of later text.
        CodeSpans().Matches(Blocks().Replace(text, block => new string(' ', block.Length)))
            .Select(span => (span.Index, WhiteSpace().Replace(span.Groups[1].Value, " ")));

    /// <summary>Splits lines into commands, keeping backslash continuations and here-documents together.</summary>
    public static IEnumerable<DocCommand> Split(string document, IEnumerable<string> lines)
    {
        var text = new StringBuilder();
        string? end = null;
        foreach (string line in lines)
        {
            text.Append(text.Length == 0 ? "" : "\n").Append(line);
            if (end is null && HereDocument().Match(line) is { Success: true } here)
                end = here.Groups[1].Value;
            else if (line == end)
                end = null;
            if (end is not null || line.EndsWith('\\'))
                continue;
            yield return new DocCommand(document, Comment().Replace(text.ToString(), ""));
            text.Clear();
        }
    }

    /// <summary>Captures a code block's language and contents.</summary>
    [GeneratedRegex("(?ms)^```([a-z]*)\n(.*?)^```$")]
    private static partial Regex Blocks();

    [GeneratedRegex($"(?m)^(?!{Sentence}) *({Names}) .*$")]
    private static partial Regex Programs();

    [GeneratedRegex($"`(({Names}) [^`]+)`")]
    private static partial Regex CodeSpans();

    [GeneratedRegex("(?m)^#+ (.+)$")]
    private static partial Regex Headings();

    [GeneratedRegex("(?ms)^```.*?^```")]
    private static partial Regex FencedBlocks();

    [GeneratedRegex(@"\s+")]
    private static partial Regex WhiteSpace();

    [GeneratedRegex("<<'?([A-Z]+)'?")]
    private static partial Regex HereDocument();

    [GeneratedRegex("(?m) {2,}#.*$")]
    private static partial Regex Comment();
}
