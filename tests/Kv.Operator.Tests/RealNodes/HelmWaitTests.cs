using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Tests.Charts;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Helm 4 waits by the same rules as Flux.</summary>
[OutsideGate("DeploymentToolTests simulates the conditions that Helm waits for.")]
public sealed class HelmWaitTests : RealNodeTest
{
    [RealFact]
    public async Task Helm_waits_for_a_new_cluster_and_an_invalid_one_but_not_for_a_paused_one()
    {
        using var helm = new Helm(RealCluster.Kubeconfig);
        string[] Upgrade(string value, string timeout) =>
        [
            "upgrade", "--install", "store", ChartFiles.Cluster, "--namespace", Site.Space, "--wait",
            $"--timeout={timeout}", "--set=spec.replicas=1", $"--set={value}",
        ];
        async Task<V1KvCluster> GetAsync() => (await Site.Client.GetAsync<V1KvCluster>("store", Site.Space))!;

        await Site.Operator.KillAsync();
        Assert.Matches("not ready", await helm.FailAsync(Upgrade("spec.paused=false", "5s")));
        Site.Operator.Start();
        await helm.RunAsync(Upgrade("spec.paused=false", "110s"));
        Assert.True(ScenarioCluster.IsReady(await GetAsync()));

        await helm.RunAsync(Upgrade("spec.paused=true", "60s"));
        Assert.Equal("Paused", (await GetAsync()).Status.Phase);

        await helm.FailAsync(Upgrade("spec.scheduling.affinity.nodeAffinity=wrong", "5s"));
        await UntilAsync("the stall", async () => ScenarioCluster.IsTrue(await GetAsync(), "Stalled"));
    }
}

[OutsideGate("CrashTests and StormTests kill a simulated operator during such changes.")]
public sealed class OperatorOutageScenarios : RealNodeTest
{
    [Fact]
    public async Task The_age_of_the_status_shows_an_outage_and_a_deleted_member_returns_after_it()
    {
        const string LongAgo = """-p={"status":{"observedAt":"2020-01-01T00:00:00Z"}}""";
        await using ScenarioCluster cluster = await CreateAsync(1);
        V1KvCluster ready = await cluster.UntilReadyAsync();
        Assert.NotNull(ready.Status.ObservedAt);

        await Site.Operator.KillAsync();
        await KubectlAsync("delete", "pod", ready.Status.Members![0].Name);
        await KubectlAsync("patch", "kvc", cluster.Name, "--subresource=status", "--type=merge", LongAgo);
        Assert.Matches(@"(?s)OBSERVED\n.* Running .* \d+y\w*\s*$", await KubectlAsync("get", "kvc"));

        Site.Operator.Start();
        await cluster.UntilAsync("be observed", current => current.Status.ObservedAt >= ready.CreationTimestamp());
        await cluster.UntilPodsAsync("serve", pods => pods.Any(ScenarioCluster.IsServing));
    }
}
