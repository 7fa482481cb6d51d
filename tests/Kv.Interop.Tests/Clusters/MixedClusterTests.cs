using System.Globalization;
using Etcdserverpb;
using Kv.Interop.Tests.Load;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Clusters;

/// <summary>Runs kv-node and real etcd members in one cluster, under continuous load.</summary>
public sealed class MixedClusterTests(ITestOutputHelper output)
{
    // Set this to a few minutes for a more thorough run.
    private const string SecondsVariable = "KV_MIXED_SECONDS";
    private const int Seconds = 40;

    private static readonly TimeSpan LoadTime = TimeSpan.FromSeconds(int.Parse(
        Environment.GetEnvironmentVariable(SecondsVariable) ?? $"{Seconds}", CultureInfo.InvariantCulture));

    // The longest time that one member stays leader.
    private static readonly TimeSpan OfficeMax = TimeSpan.FromSeconds(13);

    // The delay between membership changes.
    private static readonly TimeSpan BetweenMoves = TimeSpan.FromSeconds(2);

    /// <summary>Each member leads in turn. Keys are compared at one revision after each leader change, and watch events
    /// are compared at every revision.</summary>
    [Theory]
    [Seeds(1)]
    public Task Two_kv_nodes_and_an_etcd_stay_consistent_under_any_leader(int seed) =>
        StayAlikeAsync([NodeProgram.Ours, NodeProgram.Etcd35, NodeProgram.Ours], seed);

    [Theory]
    [Seeds(1)]
    public Task Two_etcds_and_a_kv_node_stay_consistent_under_any_leader(int seed) =>
        StayAlikeAsync([NodeProgram.Etcd35, NodeProgram.Ours, NodeProgram.Etcd35], seed);

    /// <summary>Migrates in either direction, one member at a time: a learner joins and is promoted, then an old member
    /// leaves. Clients know all voters and may see only retryable errors.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_cluster_migrates_between_etcd_and_kv_node_under_load(bool fromOurs)
    {
        NodeProgram from = fromOurs ? NodeProgram.Ours : NodeProgram.Etcd35;
        NodeProgram to = fromOurs ? NodeProgram.Etcd35 : NodeProgram.Ours;
        string[] flags = ["--snapshot-count", "200"];
        await using TestCluster cluster = await TestCluster.StartAsync([from, from, from], flags);
        await using ClusterLoad load = await ClusterLoad.StartAsync(cluster.Nodes.Values, watches: 1, seed: 1);
        for (int number = 1; number <= 3; number++)
        {
            await load.GoOnAsync(BetweenMoves);
            await cluster.JoinAsync($"m{number + 3}", to);
            load.Members.Add(cluster.Nodes[$"m{number + 3}"]);
            load.Members.ExpectToLeave(cluster.Nodes[$"m{number}"]);
            await cluster.RemoveAsync($"m{number}");
        }

        await load.GoOnAsync(BetweenMoves);
        Tell(load);
        await load.MustBeConsistentAsync();
        await cluster.MustAgreeAsync();
        Assert.True(load.Watches[0].Streams > 1, "the watcher's member was to leave");
    }

    private async Task StayAlikeAsync(NodeProgram[] programs, int seed)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(programs);
        await using ClusterLoad load = await ClusterLoad.StartAsync(cluster.Nodes.Values, programs.Length, seed);
        foreach (string name in cluster.Nodes.Keys)
            output.WriteLine($"{name} is {await cluster.IdOfAsync(name)}");
        int offices = Math.Max(programs.Length, (int)(LoadTime / OfficeMax));
        for (int office = 0; office < offices; office++)
        {
            await cluster.LeadAsync($"m{1 + (office % programs.Length)}");
            await cluster.MustAgreeAtAsync(await load.CompactAsync());
            await load.GoOnAsync(LoadTime / offices);
        }

        Tell(load);
        await load.MustBeConsistentAsync();
        await cluster.MustAgreeAsync();
        await MustHaveSameLeasesAsync(cluster);
        Assert.All(load.Watches, watch => Assert.Equal(1, watch.Streams));
        Assert.All(cluster.Nodes.Values, node => Assert.False(node.HasExited));
    }

    private static Task MustHaveSameLeasesAsync(TestCluster cluster) =>
        cluster.UntilAsync("all members know the same leases", async () =>
        {
            LeaseLeasesResponse[] answers = await Task.WhenAll(cluster.Nodes.Keys.Select(name =>
                cluster.AskAsync<LeaseLeasesResponse>(name, "Lease/LeaseLeases", new LeaseLeasesRequest())));
            return answers.Select(answer => string.Join(' ', answer.Leases.Select(each => each.ID).Order()))
                .Distinct().Count() == 1;
        });

    private void Tell(ClusterLoad load) => output.WriteLine(
        $"{load.Answered} answers, {load.History.Acknowledged} revisions, none for "
        + $"{load.History.LongestPause.TotalMilliseconds:f0} ms at worst; asked again:\n{load.Members.Refusals}");
}
