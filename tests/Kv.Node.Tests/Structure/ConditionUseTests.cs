using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Kv.Testing;

namespace Kv.Node.Tests.Structure;

/// <summary>The operator decides from typed state. This test keeps it from reading a KvCluster's conditions anywhere
/// but in the code that reports them, and in the types that translate them.</summary>
[Quick(ReadsSource = true)]
public sealed partial class ConditionUseTests
{
    private static readonly string[] Reporters =
        ["Clusters/Recording/", "Clusters/Status/HealthSummary.cs", "StatusPage/", "Hosting/ClusterMetrics.cs"];

    [Fact]
    public void Only_reporters_and_translators_read_the_conditions_of_a_cluster()
    {
        string folder = OperatorFolder();
        string[] readers =
        [
            .. Directory.GetFiles(folder, "*.cs", SearchOption.AllDirectories)
                .Where(path => ConditionRead().IsMatch(File.ReadAllText(path)))
                .Select(path => Path.GetRelativePath(folder, path)),
        ];

        Assert.Contains("Backups/Schedules/StoredForeignBackups.cs", readers);
        Assert.All(readers, path => Assert.True(
            MayReadConditions(path), $"{path} reads a condition. Translate it in a type named Stored*."));
    }

    private static bool MayReadConditions(string path) =>
        Path.GetFileName(path).StartsWith("Stored", StringComparison.Ordinal) ||
        path == "Clusters/Status/StatusWriter.cs" ||
        Reporters.Any(reporter => path.StartsWith(reporter, StringComparison.Ordinal));

    private static string OperatorFolder([CallerFilePath] string path = "") =>
        Path.GetFullPath(path + "/../../../../operator/Kv.Operator");

    [GeneratedRegex(@"StoredConditions\.Find|[Cc]luster\.Status[?!]?\.Conditions")]
    private static partial Regex ConditionRead();
}
