using System.Text.Json;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Follows docs/operate/plugin.md on three members that have additions to their pods, and then breaks
/// them.</summary>
[OutsideGate("PluginTests runs the plugin, and RollScenarios and RecoveryScenarios run these operations.")]
public sealed class PluginRoutineTests : RealNodeTest
{
    private const string Idle = """["timeout","1h","sleep","1h"]"""; // as process 1, sleep ignores SIGTERM

    private KubectlPlugin Kv => new(RealCluster.Kubeconfig, Site.Space);

    [RealFact]
    public async Task A_cluster_is_restarted_hibernated_and_recovered()
    {
        string image = (await KubectlAsync("get", "nodes", "-o", "jsonpath={..images[*].names[*]}")).Split(' ')
            .First(name => name.Contains("/pause:", Ordinal));
        await using ScenarioCluster cluster = await ScenarioCluster.CreateNamedAsync(Site, "demo", spec =>
        {
            spec.Replicas = 3;
            spec.Pod = new()
            {
                Containers = [JsonElement.Parse($$"""{"name":"beside","image":"{{image}}","command":{{Idle}}}""")],
                Volumes = [JsonElement.Parse("""{"name":"shared","emptyDir":{}}""")],
                VolumeMounts = [JsonElement.Parse("""{"name":"shared","mountPath":"/shared"}""")],
                Flags = ["--max-concurrent-streams=500"],
            };
        });
        V1KvCluster first = await cluster.UntilReadyAsync(TimeSpan.FromMinutes(3));
        string pod = cluster.PodOf("demo-0").Uid();
        Assert.Equal(["kv-node", "beside"], cluster.PodOf("demo-0").Spec.Containers!.Select(each => each.Name));

        string shown = await FollowThePageAsync();
        Assert.Matches($"\n{Site.Space}/demo +None +- +Running +3/3 +none ", shown);
        Assert.Contains("\"attention\": \"None\"", shown, Ordinal);
        Assert.Contains("demo-2 is the leader.", shown, Ordinal);
        Assert.NotEqual(pod, cluster.PodOf("demo-0").Uid());
        Assert.Equal(first.Status.ClusterId, (await cluster.UntilReadyAsync()).Status.ClusterId);

        Assert.Contains("has not lost its quorum", await Kv.ExpectAsync(1, "", "recover", "demo"), Ordinal);
        await Site.Operator.KillAsync();
        await KubectlAsync("delete", "pvc", "data-demo-0", "data-demo-1", "--wait=false");
        await KubectlAsync("delete", "pod", "demo-0", "demo-1", "--grace-period=1");
        Site.Operator.Start();
        await cluster.UntilAsync(
            "report the loss", current => current.Status.Conditions!.Count(each => each.Reason == "QuorumLost") > 2 &&
                DateTime.UtcNow - current.Status.QuorumLostSince > TimeSpan.FromSeconds(31));
        Assert.Matches("(?s)Fault: QuorumLost.*kubectl kv recover demo -n ", await Kv.ExpectAsync(2, "", "status"));
        Assert.Contains("add --yes", await Kv.ExpectAsync(1, "", "recover", "demo"), Ordinal);
        await cluster.ChangeAsync("""{"replicas":1}""");
        Assert.Contains("rebuilt from demo-2", await Kv.ExpectAsync(0, "demo\n", "recover", "demo"), Ordinal);
        Assert.Equal("world\n", await Kv.RunAsync("ctl", "demo", "get", "hello", "--print-value-only"));
    }

    /// <summary>The list of all namespaces exits with 2 if the cluster of another test has a problem.</summary>
    private static string IgnoreOtherClusters(string command) =>
        command.EndsWith(" -A", Ordinal) ? $"{command} || [ $? = 2 ]" : command;

    private async Task<string> FollowThePageAsync()
    {
        using var folder = new TempDirectory();
        return await DocShell.RunAsync(
            DocCommand.All
                .Where(each => each.Document == "docs/operate/plugin.md" && each.Text.StartsWith("kubectl kv", Ordinal))
                .Select(each => (each.Text, IgnoreOtherClusters(each.Text))),
            $$"""kubectl() { command kubectl "$1" --namespace {{Site.Space}} "${@:2}"; }""",
            new Dictionary<string, string>(Kv.Variables) { ["HOME"] = folder.Path },
            TimeSpan.FromMinutes(6));
    }
}
