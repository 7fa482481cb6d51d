using k8s.Models;
using Kv.Operator.Api;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A member that has never joined blocks no drain, and the status says why that member finds no node.
/// </summary>
[Quick]
public sealed class PendingMemberTests
{
    [Fact]
    public async Task The_budget_follows_the_voters_during_a_scale_up_that_waits_for_nodes()
    {
        using var world = new Harness();
        SimulatedNodes nodes = await ScaleBeyondNodesAsync(world);
        Assert.Equal(2, MinAvailable());

        nodes.Add();
        await world.StepUntilAsync(() =>
            world.Api.All<V1Pod>().Count(pod => pod.GetLabel(Names.Serving) == "true") == 4);

        Assert.Equal(3, MinAvailable());

        int MinAvailable() => world.Api.All<V1PodDisruptionBudget>().Single().Spec.MinAvailable!.ToInt();
    }

    [Fact]
    public async Task The_budget_keeps_the_quorum_while_a_lost_status_lists_only_some_of_the_voters()
    {
        using var world = new Harness(replicas: 5);
        await world.SettleAsync();

        world.Change(cluster => cluster.Status = new KvClusterStatus());

        for (int pass = 0; pass < 10; pass++)
        {
            await world.PassAsync();
            Assert.Equal(3, world.Api.All<V1PodDisruptionBudget>().Single().Spec.MinAvailable!.ToInt());
        }

        Assert.Equal(5, world.Cluster!.Status.Members!.Count);
    }

    [Theory]
    [InlineData("didn't match Pod's node affinity/selector")]
    [InlineData("didn't match pod anti-affinity rules")]
    public async Task The_status_names_the_node_spread_instead_of_an_affinity(string mismatch)
    {
        using var world = new Harness();
        await ScaleBeyondNodesAsync(world);
        world.Api.Change<V1Pod>(
            "demo-3", pod => pod.Status.Conditions[0].Message = $"0/3 nodes are available: 3 node(s) {mismatch}.");

        await world.PassAsync();

        KvProblem problem = Assert.Single(world.Cluster!.Status.Problems!);
        Assert.Matches("3 node.s. already run a member.*set spec.scheduling.nodeSpread to Preferred", problem.Message);
        Assert.DoesNotContain("affinity", problem.Message + world.Cluster.Status.Message, StringComparison.Ordinal);
    }

    private static async Task<SimulatedNodes> ScaleBeyondNodesAsync(Harness world)
    {
        var nodes = new SimulatedNodes(world, 3, SimulatedNodes.Host);
        world.Change(cluster => cluster.Spec.Scheduling = new() { NodeSpread = SpreadRule.Required });
        await world.SettleAsync();
        world.Change(cluster => cluster.Spec.Replicas = 5);
        await world.RunAsync(minutes: 2);
        return nodes;
    }
}
