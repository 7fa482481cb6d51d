using k8s.Models;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A scale-down chooses the member to remove by zone and node.</summary>
[Quick]
public sealed class PlacementTests
{
    private const string Zone = "topology.kubernetes.io/zone";

    [Fact]
    public async Task Scaling_in_keeps_members_spread_across_zones()
    {
        using var harness = new Harness(replicas: 5);
        foreach ((string node, string zone) in new[] { ("n1", "a"), ("n2", "b"), ("n3", "c") })
            AddNode(harness, node, zone);
        await harness.SettleAsync();
        Assert.Equal(["a", "a", "b", "b", "c"], Zones(harness));

        // The highest-numbered member is alone in its zone, because the others were placed elsewhere.
        string alone = harness.Cluster!.Status.Members!.Single(line => line.Zone == "c").Name;
        harness.Change(cluster => cluster.Spec.Replicas = 3);
        await harness.SettleAsync();

        Assert.Equal(["a", "b", "c"], Zones(harness));
        Assert.Contains(harness.Cluster!.Status.Members!, line => line.Name == alone);
    }

    [Fact]
    public async Task Within_a_zone_scaling_in_starts_with_the_fullest_node()
    {
        using var harness = new Harness(replicas: 4);
        AddNode(harness, "n1", "a");
        AddNode(harness, "n2", "a");
        await harness.SettleAsync();
        AddNode(harness, "n3", "a");

        foreach (int replicas in new[] { 3, 2 })
        {
            harness.Change(cluster => cluster.Spec.Replicas = replicas);
            await harness.SettleAsync();
        }

        Assert.Equal(["n1", "n2"], harness.Api.All<V1Pod>().Select(pod => pod.Spec.NodeName).Order());
    }

    [Fact]
    public async Task Without_access_to_nodes_scaling_in_removes_the_highest_serial()
    {
        using var harness = new Harness(replicas: 3);
        harness.CallFaultInjector.Forbid = call => call.What == "get V1Node";
        AddNode(harness, "n1", "a");
        AddNode(harness, "n2", "b");
        await harness.SettleAsync();

        harness.Change(cluster => cluster.Spec.Replicas = 2);
        await harness.SettleAsync();

        Assert.Equal(["demo-0", "demo-1"], harness.Api.All<V1Pod>().Select(pod => pod.Name()));
        Assert.All(harness.Cluster!.Status.Members!, line => Assert.Null(line.Zone));
    }

    [Fact]
    public async Task The_zone_of_a_node_is_cached_for_a_minute()
    {
        using var harness = new Harness(replicas: 1);
        AddNode(harness, "n1", "a");
        await harness.SettleAsync();
        await harness.PassAsync();
        int asked = 0;
        harness.CallFaultInjector.Strike = call =>
        {
            asked += call.What == "get V1Node" ? 1 : 0;
            return CallFault.None;
        };

        for (int pass = 0; pass < 50; pass++)
            await harness.PassAsync();
        Assert.Equal(0, asked);
        harness.Clock.Advance(TimeSpan.FromMinutes(1));
        await harness.StepAsync();

        Assert.Equal(1, asked);
    }

    private static IEnumerable<string?> Zones(Harness harness) =>
        harness.Cluster!.Status.Members!.Select(line => line.Zone).Order(StringComparer.Ordinal);

    private static void AddNode(Harness harness, string name, string zone) => harness.Api.Add(new V1Node
    {
        Metadata = new() { Name = name, Labels = new Dictionary<string, string> { [Zone] = zone } },
    });
}
