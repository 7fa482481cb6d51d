using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Kv.Testing;

namespace Kv.Node.Tests;

/// <summary>Keeps wording that needs a second reading out of comments, test names and Markdown pages.</summary>
[Quick(ReadsSource = true)]
public sealed partial class PlainEnglishTests
{
    private static readonly (Regex Pattern, string Reason)[] Rules =
    [
        (Words("whoever|whom|nobody|somebody|anybody|everybody"), "name the actor: the leader, the caller, no member"),
        (Words("anew"), "write 'again'"),
        (Words("(is|are|was|were|be|been) told"), "say how: logged, returned, reported, notified"),
        (Words("puts? up with"), "write 'tolerate'"),
        (Words("in hand"), "write 'in progress' or 'managed'"),
        (Words("(is|are|was|were) given up"), "say what happens: dropped, canceled, timed out"),
        (Words("(lets?|letting) go"), "write 'release'"),
        (new(", by commas"), "write 'comma-separated'"),
        (new(@"(^|\. )(Who|Of) [a-z]"), "start with the subject, so that the reader need not guess it"),
        (new(@"(^|\. )What (is|was|has) [^.?]* (is|are) "), "name the thing instead of describing it in a clause"),
    ];

    private static readonly string[] Folders = ["node", "operator", "tests", "docs", "charts", "release"];

    [Fact]
    public void Comments_test_names_and_pages_use_plain_words()
    {
        string root = Root();
        string[] files =
        [
            .. Folders
                .SelectMany(each => Directory.GetFiles(Path.Combine(root, each), "*", SearchOption.AllDirectories))
                .Concat(Directory.GetFiles(root))
                .Where(file => Path.GetExtension(file) is ".cs" or ".md" or ".sh" or ".yaml" or ".js")
                .Where(file => Path.GetFileNameWithoutExtension(file) != nameof(PlainEnglishTests)),
        ];

        string[] findings =
        [
            .. files.SelectMany(file => File.ReadLines(file).SelectMany((line, index) =>
                Check(file, line).Select(finding => $"{Path.GetRelativePath(root, file)}:{index + 1}: {finding}"))),
        ];

        Assert.InRange(files.Length, 500, 10_000);
        Assert.True(findings.Length == 0, string.Join('\n', findings));
    }

    [Theory]
    [InlineData("a.cs", "    // Whom no other could vote for need not wait.", 1)]
    [InlineData("a.cs", "    /// <summary>Of those that failed the last three stay.</summary>", 1)]
    [InlineData("a.cs", "    Read(); // it is read anew", 1)]
    [InlineData("a.cs", "    public void What_is_wrong_is_told()", 2)]
    [InlineData("a.sh", "# client URLs, by commas", 1)]
    [InlineData("a.md", "Taints that the pod puts up with.", 1)]
    [InlineData("a.cs", "    Connect(\"http://nobody\");", 0)]
    [InlineData("a.cs", "    // A sole voter can campaign at once.", 0)]
    public void Rules_apply_to_prose_and_not_to_code(string file, string line, int count) =>
        Assert.Equal(count, Check(file, line).Count());

    private static IEnumerable<string> Check(string file, string line)
    {
        string prose = Path.GetExtension(file) == ".md"
            ? line
            : CommentOrTestName().Match(line).Groups["text"].Value.Replace('_', ' ');
        return Rules.Where(rule => rule.Pattern.IsMatch(prose))
            .Select(rule => $"'{rule.Pattern.Match(prose).Value}': {rule.Reason}");
    }

    private static Regex Words(string pattern) => new($@"\b({pattern})\b", RegexOptions.IgnoreCase);

    private static string Root([CallerFilePath] string file = "") => Path.GetFullPath($"{file}/../../..");

    [GeneratedRegex(@"(^|\s)(///?|#) (<[^>]+>)?(?<text>.*)|public (async )?(Task|void) (?<text>\w+_\w+)\(")]
    private static partial Regex CommentOrTestName();
}
