using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Kv.Backup;
using Kv.Testing;

namespace Kv.Node.Tests.Structure;

[Quick(ReadsSource = true)]
public sealed partial class DependencyTests
{
    private const string Server = "node/Kv.Server";

    private static readonly string Root = FindRoot();
    private static readonly string[] Areas = ["node", "operator", "tests"];

    public static TheoryData<string> Projects { get; } =
    [
        .. Areas.SelectMany(area => Directory.GetDirectories(Path.Combine(Root, area), "Kv.*"))
            .Select(folder => Path.GetRelativePath(Root, folder)),
    ];

    [Theory]
    [MemberData(nameof(Projects))]
    public void Folders_have_no_cycles(string project) => MustBeNone(project, Read(project).Cycles());

    [Fact]
    public void Each_folder_of_the_server_uses_only_the_lower_layers_listed_in_its_readme()
    {
        var layers = LayerRow().Matches(File.ReadAllText(Path.Combine(Root, "node/README.md")))
            .ToDictionary(row => row.Groups["folder"].Value, row => int.Parse(row.Groups["layer"].Value, null));
        string[] folders = Directory.GetDirectories(Path.Combine(Root, Server));
        FolderGraph graph = Read(Server);

        Assert.Equal(folders.Select(Path.GetFileName).Append(".").Order(), layers.Keys.Order());
        Assert.NotEmpty(graph.UsesWhere((from, to) => (from, to) == ("Startup", "Calls")));
        MustBeNone(Server, graph.UsesWhere((from, to) => layers[to] >= layers[from]));
    }

    [Fact]
    public void The_snapshot_library_does_not_use_the_command_line() =>
        Assert.DoesNotContain(
            typeof(IObjectStore).Assembly.GetReferencedAssemblies(),
            used => used.Name is "System.CommandLine" or "Kv.Ctl" or "Kv.Tools");

    [Theory]
    [InlineData("Top? field;", "Top")]
    [InlineData("object Make() => Unknown.Call(() => new Top());", "Top")]
    [InlineData("string Text => $\"{Top.Limit}\";", "Top")]
    [InlineData("int Four => 2.Twice();", "Twice")]
    [InlineData("int Top => Top; // Top", null)]
    public void A_cycle_is_reported_with_its_line(string member, string? used)
    {
        var graph = new FolderGraph(
        [
            ("A/Top.cs", "class Top { Middle m; public const int Limit = 1; }"),
            ("A/Numbers.cs", "static class Numbers { public static int Twice(this int n) => 2 * n; }"),
            ("B/Middle.cs", "class Middle { Bottom b; }"),
            ("Bottom.cs", $"class Bottom {{\n{member}\n}}"),
        ]);

        Assert.Equal(used is null ? null : $"Bottom.cs:2: uses {used} of folder 'A'", graph.Cycles().LastOrDefault());
    }

    private static void MustBeNone(string project, IEnumerable<string> uses)
    {
        string found = string.Concat(uses.Select(use => $"\n{project}/{use}"));
        Assert.True(found.Length == 0, $"Move a type, so that dependencies point only one way:{found}");
    }

    private static FolderGraph Read(string project)
    {
        string folder = Path.Combine(Root, project);
        return new FolderGraph(Directory.GetFiles(folder, "*.cs", SearchOption.AllDirectories).Order()
            .Select(path => (Path.GetRelativePath(folder, path), File.ReadAllText(path))));
    }

    private static string FindRoot([CallerFilePath] string path = "") => Path.GetFullPath(path + "/../../../..");

    [GeneratedRegex(@"^\| (?<layer>\d+) \| `(?<folder>[\w.]+)` \|", RegexOptions.Multiline)]
    private static partial Regex LayerRow();
}
