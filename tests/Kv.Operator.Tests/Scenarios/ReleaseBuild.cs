using System.Diagnostics;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.ApiServer.Storage;
using Kv.Sandbox.Cluster;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>The paths of what a release installs: its programs, its folder of CRDs and its RBAC rules.</summary>
internal sealed record ReleaseBuild(string Node, string Operator, string Definitions, string Rules)
{
    public static ReleaseBuild Current { get; } = new(
        StoreNode.Program,
        OperatorRun.Program,
        Path.Combine(AppContext.BaseDirectory, "crds"),
        OperatorManifest.RulesPath);

    /// <summary>The last release in <c>tests/releases.txt</c>. It is built unless it is in the cache.</summary>
    public static async Task<ReleaseBuild> PreviousAsync()
    {
        string script = Path.Combine(ChartFiles.Root, "tests", "tools", "get-release.sh");
        string folder = (await Tool.RunAsync(new ProcessStartInfo("bash", [script]), TimeSpan.FromMinutes(8))).Trim();
        return new ReleaseBuild(
            $"{folder}/node/kv-node", $"{folder}/operator/kv-operator", $"{folder}/crds", $"{folder}/rules.yaml");
    }

    /// <summary>Runs a command of the node, which must succeed.</summary>
    public Task<string> RunNodeAsync(params string[] arguments) =>
        Tool.RunAsync(new ProcessStartInfo(Node, arguments), ScenarioCluster.WaitTimeout);
}
