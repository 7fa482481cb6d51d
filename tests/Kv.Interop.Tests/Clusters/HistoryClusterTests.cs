using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Load;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;

namespace Kv.Interop.Tests.Clusters;

/// <summary>Tests long-lived clusters whose data files disagree about the membership. A member that computes a
/// different quorum could acknowledge writes that are then lost.</summary>
[OutsideGate("HistoryTests opens the same data, and SimulationTests runs clusters with such a history.")]
public sealed class HistoryClusterTests
{
    private static readonly TimeSpan BetweenMoves = TimeSpan.FromSeconds(1);

    /// <param name="lone">The member that keeps running while the others are paused.</param>
    [Theory]
    [InlineData("3.5.16", "a")]
    [InlineData("3.5.16", "b")]
    [InlineData("3.5.16", "c2")]
    [InlineData("3.5.30", "d")]
    [InlineData("3.6.14", "c2")]
    [InlineData("3.7.1", "b")]
    public async Task Data_of_etcd_is_served_and_a_minority_acknowledges_no_write(string version, string lone)
    {
        using var data = new HistoryFixture(version);
        await using (TestCluster cluster = await TestCluster.ResumeAsync(NodeProgram.Ours, data.Settings))
        {
            await MustServeAsync(cluster, data, lone);
            foreach (NodeSettings member in data.Settings)
                await cluster.StopAsync(member.Name);
        }

        if (string.CompareOrdinal(version, "3.6") > 0)
            return; // etcd 3.5 cannot open this data

        await using TestCluster back = await TestCluster.ResumeAsync(NodeProgram.Etcd35, data.Settings);
        await MustServeAsync(back, data, lone);
    }

    /// <summary>Rolls the cluster from etcd to kv-node and back under load. All members, including one that joins
    /// halfway, must always list the same membership.</summary>
    [Fact]
    public async Task A_cluster_migrates_from_etcd_member_by_member_and_back()
    {
        using var data = new HistoryFixture("3.5.16");
        await using TestCluster cluster = await TestCluster.ResumeAsync(NodeProgram.Etcd3516, data.Settings);
        await using ClusterLoad load = await ClusterLoad.StartAsync(cluster.Nodes.Values, watches: 1, seed: 1);
        string[] names = [.. cluster.Nodes.Keys];
        foreach (NodeProgram program in (NodeProgram[])[NodeProgram.Ours, NodeProgram.Etcd35])
        {
            foreach (string name in names)
            {
                await load.GoOnAsync(BetweenMoves);
                NodeProcess before = cluster.Nodes[name];
                load.Members.ExpectToLeave(before);
                await cluster.StopAsync(name);
                await cluster.RestartAsync(name, program);
                load.Members.Add(cluster.Nodes[name]);
                await MustListAsync(cluster, data.Members);
                if (name == names[0])
                    await MustSeeLearnerAsync(cluster, program, data.Members);
            }
        }

        await load.GoOnAsync(BetweenMoves);
        await load.MustBeConsistentAsync();
        await cluster.MustAgreeAsync();
    }

    /// <summary>etcdctl 3.4 left the old cluster's members in the restored database file.</summary>
    [Fact]
    public async Task A_store_that_an_old_etcdctl_restored_does_not_wait_for_former_members()
    {
        using TempDirectory folder = Fixture.Unpack("history/restored-by-3.4");
        var settings = new NodeSettings(folder["m"])
        {
            Name = "m",
            AdvertisedPeerAddress = "127.62.2.9:2380",
            AdvertisedClientAddress = "127.62.2.9:2379",
        };
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, settings);
        using var client = new ApiClient(node.Url);
        RangeResponse response = await client.CallAsync<RangeResponse>(
            "KV/Range", new RangeRequest { Key = ByteString.CopyFromUtf8("k") });
        Assert.Equal("v2", response.Kvs[0].Value.ToStringUtf8());
        Assert.Single((await HistoryFixture.ListAsync(node)).Split('\n'));
        Assert.Contains("repaired", node.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Members_with_different_learner_limits_list_the_same_members()
    {
        using var data = new HistoryFixture("3.7.1");
        await using TestCluster cluster = await TestCluster.ResumeAsync(
            NodeProgram.Ours,
            data.Settings.Select(each => each.Name == "b" ? each with { Extra = ["--max-learners=3"] } : each));

        await cluster.AskAsync<MemberAddResponse>("b", "Cluster/MemberAdd", Learner());
        await cluster.AskAsync<MemberAddResponse>("b", "Cluster/MemberAdd", Learner());
        await cluster.RefuseAsync("d", "Cluster/MemberAdd", Learner());

        string members = await HistoryFixture.ListAsync(cluster.Nodes["b"]);
        Assert.Equal(5, members.Split('\n').Length);
        await MustListAsync(cluster, members);
    }

    private static MemberAddRequest Learner() =>
        new() { IsLearner = true, PeerURLs = { $"http://{Loopback.NextAddress()}" } };

    private static async Task MustServeAsync(TestCluster cluster, HistoryFixture data, string lone)
    {
        await data.MustHaveKeysAsync(cluster);
        await MustListAsync(cluster, data.Members);

        NodeProcess[] others = [.. cluster.Nodes.Values.Where(node => node.Settings.Name != lone)];
        await Task.WhenAll(others.Select(node => node.PauseAsync()));
        await cluster.RefuseAsync(lone, "KV/Put", Put("lone"));
        await Task.WhenAll(others.Select(node => node.SendAsync("CONT")));

        foreach (string name in cluster.Nodes.Keys)
            await cluster.AskAsync<PutResponse>(name, "KV/Put", Put("together"));
        await cluster.MustAgreeAsync();
    }

    // Every member must apply a committed membership change, regardless of what its files contained.
    private static async Task MustSeeLearnerAsync(TestCluster cluster, NodeProgram program, string members)
    {
        string url = $"http://{Loopback.NextAddress()}";
        MemberAddResponse added = await cluster.AskAsync<MemberAddResponse>(
            cluster.Nodes.Keys.Last(),
            "Cluster/MemberAdd",
            new MemberAddRequest { IsLearner = true, PeerURLs = { url } });
        await cluster.UntilAsync($"all see the learner, one of them in {program}", async () =>
        {
            string[] lists = await Task.WhenAll(cluster.Nodes.Values.Select(HistoryFixture.ListAsync));
            return lists.All(list => list.Contains($"{url} none learner", StringComparison.Ordinal));
        });
        await cluster.AskAsync<MemberRemoveResponse>(
            cluster.Nodes.Keys.Last(), "Cluster/MemberRemove", new MemberRemoveRequest { ID = added.Member.ID });
        await MustListAsync(cluster, members);
    }

    private static async Task MustListAsync(TestCluster cluster, string members)
    {
        string[] lists = [];
        await cluster.UntilAsync("all list the same members", async () =>
        {
            lists = await Task.WhenAll(cluster.Nodes.Values.Select(HistoryFixture.ListAsync));
            return lists.All(list => list == members);
        });
        Assert.All(lists, list => Assert.Equal(members, list));
    }

    private static PutRequest Put(string key) => new() { Key = ByteString.CopyFromUtf8(key) };
}
