using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Kv.Testing;

namespace Kv.Node.Tests;

/// <summary>Enforces the style rules that can be automated but that no analyzer covers. Other style rules are advisory.
/// Each finding has a file and line that an editor can jump to.</summary>
[Quick(ReadsSource = true)]
public sealed partial class TidyTests
{
    private const int LineLengthMax = 120;

    /// <summary>Exempt from the bans, because it lists them.</summary>
    private const string ThisFile = "tests/Kv.Node.Tests/TidyTests.cs";

    private static readonly string[] Folders = ["node", "operator", "tests"];

    /// <summary>async is banned in these folders, because their code must be deterministic or is owned by a single
    /// thread.</summary>
    private static readonly string[] Pure =
        ["node/Kv.Raft/", "node/Kv.Files/", "node/Kv.Store/", "node/Kv.Replication/"];

    /// <summary>Banned syntax and text. Banned APIs are listed in tests/banned and fail the build.</summary>
    private static readonly (string Folder, string Banned, string Instead)[] Bans =
    [
        ("", "async void", "async Task, awaited by its owner"),
        ("", "#region", "a smaller type"),
        ("", "new BlockingCollection<byte[]>()", "a bound and what to do when it is reached"),
        ("", "../shared", "a copy of what the test needs, in tests/"),
        ("", "nuget.org", "what the machine is set up to restore from"),
        ("node/", "_ = Task.Run(", "a lane, or a task that its owner awaits"),
        .. Pure.SelectMany(folder => new[]
        {
            (folder, " async ", "a call that returns; async is for sockets"),
            (folder, "await ", "a call that returns; async is for sockets"),
        }),
    ];

    private static readonly string[] Generators =
        ["[LoggerMessage(", "[LibraryImport(", "[GeneratedRegex(", "[JsonSerializable("];

    private static readonly string[] BannedEndings =
        ["Helper", "Helpers", "Util", "Utils", "Utilities", "Base", "Impl", "Common"];

    /// <summary>Type names that generated code or external APIs dictate.</summary>
    private static readonly string[] GivenNames = ["ClientBase", "ServiceBinderBase", "ChannelBase",
        "CallCredentialsConfiguratorBase", "ChannelCredentialsConfiguratorBase"];

    [Fact]
    public void Source_is_tidy()
    {
        (string Path, string[] Lines)[] sources = [.. Sources()];

        Assert.InRange(sources.Length, 50, 5000); // guards against scanning no files
        string[] findings = [.. sources.SelectMany(Findings)];
        Assert.True(findings.Length == 0, string.Join('\n', findings));
    }

    [Theory]
    [InlineData("node/Kv.Raft/A.cs", "    public async Task StepAsync()")]
    [InlineData("node/Kv.Server/A.cs", "        _ = Task.Run(Serve);")]
    [InlineData("tests/A.cs", "    private async void Run()")]
    [InlineData("node/Kv.Server/A.cs", "public sealed class LeaseHelper(int x)")]
    [InlineData("node/Kv.Server/A.cs", "internal sealed partial class Server")]
    [InlineData("node/Kv.Server/A.cs", "    #region Fields")]
    public void Each_rule_detects_a_violation(string path, string line) => Assert.Single(Findings((path, [line])));

    [Fact]
    public void Long_lines_are_found()
    {
        Assert.Single(Findings(("node/A.cs", [new string('x', 121)])));
        Assert.Empty(Findings(("node/A.cs", [new string('x', 120)])));
    }

    [Theory]
    [InlineData("using Kv.Store;", "using Kv.Raft;")]
    [InlineData("using Kv.Raft.Log;", "using Kv.Raft;")]
    [InlineData("using Kv.Raft;", "using k8s;")]
    [InlineData("using Grpc.Core;", "using System.Text;")]
    public void Unsorted_usings_are_found(string first, string second)
    {
        Assert.Single(Findings(("node/A.cs", [first, second])));
        Assert.Empty(Findings(("node/A.cs", [second, first])));
    }

    private static IEnumerable<string> Findings((string Path, string[] Lines) source)
    {
        bool isGenerated =
            source.Lines.Any(line => Generators.Any(each => line.Contains(each, StringComparison.Ordinal)));
        foreach ((int index, string line) in source.Lines.Index())
        {
            foreach (string finding in FindingsInLine(source.Path, line))
                yield return $"{source.Path}:{index + 1}: {finding}";
            if (!isGenerated && PartialType().IsMatch(line))
                yield return $"{source.Path}:{index + 1}: 'partial' is for source generators";
            if (index > 0 && AreUnsortedUsings(source.Lines[index - 1], line))
                yield return $"{source.Path}:{index + 1}: this using is out of order; run dotnet format";
        }
    }

    private static IEnumerable<string> FindingsInLine(string path, string line)
    {
        if (line.Length > LineLengthMax)
            yield return $"{line.Length} columns";

        foreach ((string folder, string banned, string instead) in Bans)
        {
            bool isBanned = path.StartsWith(folder, StringComparison.Ordinal) &&
                line.Contains(banned, StringComparison.Ordinal);
            if (isBanned && !IsComment(line) && path != ThisFile)
                yield return $"not '{banned}' but {instead}";
        }

        if (TypeName().Match(line) is { Success: true } type && !IsComment(line))
        {
            string name = type.Groups["name"].Value;
            bool isEmpty = BannedEndings.Any(ending => name.EndsWith(ending, StringComparison.Ordinal));
            if (isEmpty && !GivenNames.Contains(name))
                yield return $"'{name}' says nothing; what is its one job?";
        }
    }

    /// <summary><c>dotnet format</c> checks this only after it has compiled the solution, which takes minutes.
    /// </summary>
    private static bool AreUnsortedUsings(string first, string second)
    {
        return KeyOf(first) is { } before && KeyOf(second) is { } after &&
            StringComparer.OrdinalIgnoreCase.Compare(before, after) > 0;

        static string? KeyOf(string line) => NamespaceUsing().Match(line) is { Success: true } found
            ? (found.Groups["system"].Success ? "0" : "1") + found.Groups["name"].Value
            : null;
    }

    [GeneratedRegex(@"^using (?<name>(?<system>System\b)?[\w.]*);$")]
    private static partial Regex NamespaceUsing();

    private static bool IsComment(string line) => line.AsSpan().TrimStart().StartsWith("//");

    private static IEnumerable<(string Path, string[] Lines)> Sources()
    {
        string root = Path.GetFullPath(Path.Combine(SourceFolder(), "../.."));
        return Folders
            .Select(folder => Path.Combine(root, folder))
            .Where(Directory.Exists)
            .SelectMany(folder => Directory.EnumerateFiles(folder, "*.cs", SearchOption.AllDirectories))
            .Select(path => (Path.GetRelativePath(root, path), File.ReadAllLines(path)));
    }

    private static string SourceFolder([CallerFilePath] string path = "") => Path.GetDirectoryName(path)!;

    [GeneratedRegex(@"^\s*(?:\w+\s+)*(?:class|struct|interface|record|enum)\s+(?:struct\s+|class\s+)?(?<name>\w+)")]
    private static partial Regex TypeName();

    [GeneratedRegex(@"^\s*(?:\w+\s+)*partial\s+(?:class|struct|record|interface)\s")]
    private static partial Regex PartialType();
}
