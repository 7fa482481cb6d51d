using k8s.Models;
using Kv.Operator.Tests.Scenarios;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Faults and user actions that must not cost a cluster an intact volume or a vote.</summary>
public sealed class VolumeProtectionTests : RealNodeTest
{
    [RealFact]
    public async Task A_cluster_is_degraded_until_the_replacement_of_a_dead_member_votes()
    {
        await using ScenarioCluster cluster = await CreateAsync(3);
        await cluster.UntilReadyAsync();
        string member = $"{cluster.Name}-1";

        await KubectlAsync("delete", $"pvc/data-{member}", $"pod/{member}", "--wait=false");
        await UntilAsync("the replacement", () => IsReplacedAsync(cluster, member));

        await cluster.UntilAsync("have three members again", current =>
        {
            bool isComplete = current.Status.Members!.Count(line => line.Phase == "Ready") == 3;
            Assert.True(isComplete || ScenarioCluster.IsTrue(current, "Degraded"), cluster.Describe(current));
            return isComplete;
        });
        Assert.False(ScenarioCluster.IsTrue(await cluster.UntilReadyAsync(), "Degraded"));
    }

    [RealFact]
    public async Task The_only_member_can_be_evicted_unless_its_volume_is_local()
    {
        await using ScenarioCluster local = await CreateAsync(1, spec => spec.Storage.StorageClassName = "node-local");
        await using ScenarioCluster remote = await CreateAsync(1);

        Assert.Contains("disruption budget", await TryEvictAsync(local), StringComparison.Ordinal);
        Assert.Equal("", await TryEvictAsync(remote));
    }

    /// <returns>The error, if any.</returns>
    private async Task<string> TryEvictAsync(ScenarioCluster cluster)
    {
        await cluster.UntilReadyAsync();
        await UntilAsync("the budget to count the pod", async () =>
            await Site.Client.GetAsync<V1PodDisruptionBudget>(cluster.Name, Site.Space) is { } budget &&
            budget.Status.ObservedGeneration == budget.Generation() && budget.Status.CurrentHealthy == 1);
        string pod = $"{cluster.Name}-0";
        return (await Site.Kubectl.TryAsync(
            ["create", "--raw", $"/api/v1/namespaces/{Site.Space}/pods/{pod}/eviction", "-f", "-"],
            $$"""{ "apiVersion": "policy/v1", "kind": "Eviction", "metadata": { "name": "{{pod}}" } }""")).Error;
    }
}
