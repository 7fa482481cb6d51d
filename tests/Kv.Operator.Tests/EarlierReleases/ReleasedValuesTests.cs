using System.Diagnostics;
using System.Text.Json.Nodes;
using Kv.Operator.Tests.Charts;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.Json;
using Kv.Testing;

namespace Kv.Operator.Tests.EarlierReleases;

/// <summary>Renders the values of a release with that release's chart and with this one, and compares the results.
/// </summary>
[OutsideGate("It needs the Git history. SizingTests and OpenShiftTests check the released forms of the values.")]
public sealed class ReleasedValuesTests : IDisposable
{
    /// <summary>Release 10.5.0, whose production values mark their quota by its units.</summary>
    private const string ReleaseWithUnusualUnits = "206a32ea";

    /// <summary>What users set on top of a release's files. Saved values are the merged result.</summary>
    private static readonly string[] OwnValues =
    [
        "keep=true",
        "spec.storage.size=20Gi",
        "spec.storage.size=40Gi,spec.storage.quota=7.5Gi",
        "spec.resources.requests.memory=10Gi,spec.resources.limits.memory=16Gi",
    ];

    private readonly Helm _helm = new();
    private readonly TempDirectory _folder = new();

    public static TheoryData<string> Commits => [StoredRelease.Commits.Last(), ReleaseWithUnusualUnits];

    [Theory]
    [MemberData(nameof(Commits))]
    public async Task The_values_of_a_release_give_the_same_cluster(string commit)
    {
        (string released, string reusing) = await ExportAsync(commit, "kv-cluster");

        foreach (string[] files in ValueSetsOf(released))
        {
            foreach (string own in OwnValues)
            {
                string[] flags = [.. files, "--set", own];
                string expected = await RenderAsync(released, flags, "KvCluster", "spec");

                Assert.Equal(expected, await RenderAsync(ChartFiles.Cluster, flags, "KvCluster", "spec"));
                Assert.Equal(expected, await RenderAsync(reusing, flags, "KvCluster", "spec"));
            }
        }
    }

    [Theory]
    [MemberData(nameof(Commits))]
    public async Task The_values_of_a_release_give_the_operator_the_same_user(string commit)
    {
        (string released, _) = await ExportAsync(commit, "kv-operator");
        string[] path = ["spec", "template", "spec", "securityContext"];

        foreach (string[] flags in ValueSetsOf(released))
        {
            Assert.Equal(
                await RenderAsync(released, flags, "Deployment", path),
                await RenderAsync(ChartFiles.Operator, flags, "Deployment", path));
        }
    }

    public void Dispose()
    {
        _helm.Dispose();
        _folder.Dispose();
    }

    /// <summary>Helm's flags for each values file of a chart.</summary>
    private static List<string[]> ValueSetsOf(string chart)
    {
        IEnumerable<string> files = Directory.GetFiles(chart, "values-*.yaml")
            .Concat(Directory.GetFiles(Path.Combine(chart, "ci")))
            .Select(path => Path.GetRelativePath(chart, path));
        List<string[]> sets = [.. files.Select(file => FlagsFor(chart, file))];
        Assert.NotEmpty(sets);
        return sets;
    }

    private static string[] FlagsFor(string chart, string file)
    {
        if (file != ValuesFiles.Standby)
            return ValuesFiles.FlagsFor(chart, file);
        return
        [
            .. ValuesFiles.FlagsFor(chart, ValuesFiles.Production), .. ValuesFiles.FlagsFor(chart, file),
            "--set=spec.standby.destination.s3.bucket=source",
        ];
    }

    /// <returns>The release's chart, and this chart with the release's defaults, as --reuse-values has it.</returns>
    private async Task<(string Released, string Reusing)> ExportAsync(string commit, string chart)
    {
        string script = $"""
            git -C '{ChartFiles.Root}' archive {commit} charts/{chart} | tar -x
            cp -r '{ChartFiles.Folder}/{chart}' reusing
            cp charts/{chart}/values.yaml reusing
            """;
        await Tool.RunAsync(
            new ProcessStartInfo("bash", ["-euo", "pipefail", "-c", script]) { WorkingDirectory = _folder.Path },
            TimeSpan.FromMinutes(1));
        return (Path.Combine(_folder.Path, "charts", chart), _folder["reusing"]);
    }

    private async Task<string> RenderAsync(string chart, string[] flags, string kind, params string[] path)
    {
        JsonObject rendered = (await _helm.RenderAsync(chart, flags)).Single(each => each.Text("kind") == kind);
        return rendered.Map(path)!.ToJsonString();
    }
}
