using Etcdserverpb;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Clusters;

/// <summary>Updates a member's peer URL and restarts it there. It must rejoin as a full member.</summary>
public sealed class MovedMemberTests
{
    private static readonly TimeSpan LoadMax = TimeSpan.FromSeconds(30);

    /// <summary>A kv-node member moves first and etcd must find it; then etcd moves and kv-node must find it.
    /// </summary>
    [Fact]
    public async Task Members_with_new_peer_URLs_are_reached_and_count_toward_quorum()
    {
        await using TestCluster cluster =
            await TestCluster.StartAsync([NodeProgram.Ours, NodeProgram.Etcd35, NodeProgram.Ours]);
        await using var writer = new SteadyWriter("move/", () => [.. cluster.Nodes.Values]);
        foreach (string name in (string[])["m1", "m2"])
        {
            await writer.MoreAsync(50, LoadMax);
            await cluster.MoveAsync(name);
            await writer.MoreAsync(50, LoadMax);
        }

        // With m3 down, quorum requires the two moved members to reach each other.
        await cluster.KillAsync("m3");
        await writer.MoreAsync(50, LoadMax);
        await writer.MustAllBeAtAsync(cluster.Nodes["m1"]);
        await cluster.MustAgreeAsync();
    }

    /// <summary>Until the update, the member looks like a copy.</summary>
    [Fact]
    public async Task A_member_that_moves_before_its_update_joins_once_it_is_updated()
    {
        await using TestCluster cluster =
            await TestCluster.StartAsync([NodeProgram.Ours, NodeProgram.Ours, NodeProgram.Ours]);
        NodeSettings moved = cluster.Nodes["m3"].Settings with { PeerAddress = Loopback.NextAddress() };
        var update = new MemberUpdateRequest { ID = await cluster.IdOfAsync("m3"), PeerURLs = { moved.PeerUrl } };
        await cluster.StopAsync("m3");
        await using var member = NodeProcess.Launch(NodeProgram.Ours, moved);
        Assert.True(await cluster.Nodes["m1"].WaitForOutputAsync("claims a member's ID", LoadMax));

        await cluster.AskAsync<MemberUpdateResponse>("m1", "Cluster/MemberUpdate", update);

        Assert.True(await member.WaitForOutputAsync("ready to serve client requests", LoadMax), member.Output);
    }
}
