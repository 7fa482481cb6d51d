using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Clusters;

public sealed class LeaderPriorityTests
{
    [Fact]
    public async Task The_leader_hands_over_to_a_higher_priority_beside_an_etcd_member()
    {
        await using TestCluster cluster = await Damage.StartAsync("ours etcd ours");
        await cluster.StopAsync("m3");
        await cluster.RestartAsync("m3", NodeProgram.Ours, ["--leader-priority=2"]);

        await Damage.MustSayAsync(cluster.Nodes["m1"], "another member has a higher leader priority");

        // Only the priority tells m1 to pass over m2, which has been connected for longer.
        await cluster.UntilAsync("m3 is steady", async () => await cluster.LeaderAsync() == "m3"
            || cluster.Nodes["m1"].Output.Contains("the last transfer is too recent", StringComparison.Ordinal));
        await cluster.StopAsync("m1");
        Assert.Equal("m3", await cluster.LeaderAsync());
        await Damage.PutAsync(cluster, "m2", "b", "etcd follows");
    }
}
