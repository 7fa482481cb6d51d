using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Clusters;

/// <summary>Tests a cluster of three kv-node processes.</summary>
public sealed class ClusterTests
{
    private static readonly TimeSpan LoadMax = TimeSpan.FromSeconds(60);

    private static readonly NodeProgram[] ThreeOfOurs = [NodeProgram.Ours, NodeProgram.Ours, NodeProgram.Ours];

    [Fact]
    public async Task A_killed_leader_costs_an_election_and_comes_back()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(ThreeOfOurs);
        await using var writer = new SteadyWriter("kill/", () => [.. cluster.Nodes.Values]);
        for (int round = 0; round < 3; round++)
        {
            await writer.MoreAsync(50, LoadMax);
            string leader = await cluster.LeaderAsync();
            await cluster.KillAsync(leader);
            await writer.MoreAsync(50, LoadMax);
            await cluster.RestartAsync(leader);
        }

        await writer.MustAllBeAtAsync(cluster.Nodes["m1"]);
        await cluster.MustAgreeAsync();
    }

    [Fact]
    public async Task A_paused_leader_is_replaced_and_resumes_as_a_follower()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(ThreeOfOurs);
        NodeProcess paused = cluster.Nodes[await cluster.LeaderAsync()];
        NodeProcess[] others = [.. cluster.Nodes.Values.Where(node => node != paused)];
        await using var writer = new SteadyWriter("pause/", () => others);

        await paused.PauseAsync();
        await writer.MoreAsync(50, LoadMax);
        await paused.SendAsync("CONT");

        await writer.MustAllBeAtAsync(paused);
        await cluster.MustAgreeAsync();
    }

    [Fact]
    public async Task A_member_far_behind_catches_up_by_a_snapshot()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            ThreeOfOurs, "--snapshot-count", "50", "--snapshot-catchup-entries", "5");
        await using var writer = new SteadyWriter("behind/", () => [.. cluster.Nodes.Values]);
        await cluster.KillAsync("m2");
        await cluster.MustCompactLogAsync();

        await cluster.RestartAsync("m2");

        await writer.MoreAsync(50, LoadMax);
        await writer.MustAllBeAtAsync(cluster.Nodes["m2"]);
        await cluster.MustAgreeAsync();
        Assert.True(
            await cluster.Nodes["m2"].WaitForOutputAsync("received and saved database snapshot", LoadMax),
            cluster.Nodes["m2"].Output);
    }

    [Fact]
    public async Task A_member_whose_disk_was_lost_comes_back_as_a_new_one()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(ThreeOfOurs);
        await using var writer = new SteadyWriter("wipe/", () => [.. cluster.Nodes.Values]);
        await writer.MoreAsync(50, LoadMax);
        await cluster.KillAsync("m3");
        cluster.Wipe("m3");

        await cluster.RemoveAsync("m3");
        await cluster.JoinAsync("m4", NodeProgram.Ours);

        await writer.MoreAsync(50, LoadMax);
        await writer.MustAllBeAtAsync(cluster.Nodes["m4"]);
        await cluster.MustAgreeAsync();
    }
}
