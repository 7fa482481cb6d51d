using k8s.Models;
using Kv.Operator.Api;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>No voter is removed without a gain, and a member can return to its volume.</summary>
[Quick]
public sealed class VacancyTests
{
    [Theory]
    [InlineData(SpreadRule.Required, true)]
    [InlineData(SpreadRule.Required, false)]
    [InlineData(SpreadRule.Preferred, true)]
    [InlineData(SpreadRule.Preferred, false)]
    public async Task A_member_keeps_its_vote_until_its_node_returns_or_another_is_added(SpreadRule rule, bool returns)
    {
        using var world = new Harness();
        SimulatedNodes nodes = await FormAsync(world, 3, SimulatedNodes.Host, new() { NodeSpread = rule });

        nodes.SwitchOff("node-1");
        await world.RunAsync(minutes: 13);
        nodes.Evict("node-2"); // Its node is free for a moment.
        world.Change(cluster => cluster.Spec.Storage.Size = "1025Mi");
        await world.RunAsync(minutes: 2);
        Assert.Equal(1025 << 20, world.ClaimOf("demo-0")!.Status.Capacity["storage"].ToInt64());
        Assert.Contains("demo-1 keeps its vote", world.Cluster!.Status.Message, StringComparison.Ordinal);
        if (returns)
            nodes.Restore("node-1");
        else
            nodes.Add();
        await world.StepUntilAsync(() => world.Cluster!.Status.Phase == "Running", stepsMax: 80);

        Assert.Equal((returns, 3), (world.Members.IsVoter("demo-1"), world.Members.VoterCount));
        Assert.Equal(returns, world.ClaimOf("demo-3") is null);
        Assert.NotNull(world.ClaimOf("demo-1"));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public async Task The_replacement_of_a_serving_member_takes_its_zone_and_node(int count)
    {
        using var world = new Harness();
        SimulatedNodes nodes = await FormAsync(world, count, SimulatedNodes.Zone, Strict());

        world.Api.MarkDeleted<V1PersistentVolumeClaim>("data-demo-2");
        await world.SettleAsync(stepsMax: 60);

        Assert.Equal("node-2", nodes.Of("demo-3"));
    }

    [Theory]
    [InlineData(SimulatedNodes.Zone, 4)]
    [InlineData(SimulatedNodes.Host, 3)]
    public async Task A_member_returns_to_a_volume_that_the_spread_rules_forbid(string volumeKey, int count)
    {
        using var world = new Harness();
        var nodes = new SimulatedNodes(world, count, volumeKey);
        nodes.Cordon("node-2");
        await world.SettleAsync();
        nodes.Restore("node-2");

        world.Change(cluster => cluster.Spec.Scheduling = Strict());
        await world.SettleAsync(stepsMax: 60);

        Assert.DoesNotContain(world.Reasons, each => each.Reason == "PodUnschedulable");
    }

    [Theory]
    [InlineData(SpreadRule.Required, "nodepools.karpenter.sh")]
    [InlineData(SpreadRule.Preferred, "nodepools.karpenter.sh")]
    [InlineData(SpreadRule.Required, "allowlistedworkloads.auto.gke.io")]
    public async Task No_new_pod_names_a_node_on_a_platform_that_adds_nodes(SpreadRule rule, string definition)
    {
        using var world = new Harness();
        world.Api.Add(new V1CustomResourceDefinition { Metadata = new() { Name = definition } });
        SimulatedNodes nodes = await FormAsync(world, 3, SimulatedNodes.Zone, new() { NodeSpread = rule });

        nodes.SwitchOff("node-1");
        await world.RunAsync(minutes: 13);
        Assert.True(world.Members.IsVoter("demo-1"));
        nodes.Add();
        await world.StepUntilAsync(() => world.Cluster!.Status.Phase == "Running", stepsMax: 40);

        Assert.Equal("node-3", nodes.Of("demo-3"));
        Assert.DoesNotContain(
            world.Api.Journal.Select(change => change.Object).OfType<V1Pod>(),
            pod => pod.Spec.Affinity?.NodeAffinity is not null);
    }

    /// <summary>This is the job that no label can do, because the member has no pod at the decisive moment.</summary>
    [Fact]
    public async Task A_joiner_that_waits_for_a_node_does_not_take_the_node_of_an_evicted_member()
    {
        using var world = new Harness();
        SimulatedNodes nodes =
            await FormAsync(world, 3, SimulatedNodes.Host, new() { NodeSpread = SpreadRule.Required });
        world.Change(cluster => cluster.Spec.Replicas = 4);
        await world.StepUntilAsync(() => world.Api.All<V1Pod>().Any(pod => pod.Name() == "demo-3"));

        nodes.Evict("node-2");
        await world.RunAsync(minutes: 2);

        Assert.Equal(("node-2", null), (nodes.Of("demo-2"), nodes.Of("demo-3")));
    }

    private static SchedulingSpec Strict() =>
        new() { NodeSpread = SpreadRule.Required, ZoneSpread = SpreadRule.Required };

    private static async Task<SimulatedNodes> FormAsync(
        Harness world, int count, string volumeKey, SchedulingSpec scheduling)
    {
        var nodes = new SimulatedNodes(world, count, volumeKey);
        world.Change(cluster => cluster.Spec.Scheduling = scheduling);
        await world.SettleAsync();
        return nodes;
    }
}
