using System.Text.Json.Nodes;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Starting;

/// <summary>How a member without data finds its place next to a real etcd.</summary>
public sealed class JoiningTests : IDisposable
{
    private const string Start = "bare --name a --listen-peer-urls http://127.0.0.2:2380";
    private const string Join = $"{Start} --initial-cluster-state existing";
    private const string Added = "with_other; added_as http://one.test:2380";
    private const string Records = "with_srv _etcd-server._tcp.cluster.test one.test:2380 two.test:2380";
    private const string BySrv = "--discovery-srv cluster.test --initial-advertise-peer-urls http://127.0.0.2:2380";

    private readonly TempDirectory _folder = new();

    [Theory]
    [InlineData($"{Added}; {Join} --initial-cluster a=http://one.test:2380,other=http://two.test:2380")]
    [InlineData($"{Added}; {Join} --initial-cluster a=http://alias.test:2380,other=http://127.0.0.3:2380")]
    [InlineData($"{Records}; {Added}; {Join} {BySrv}")]
    [InlineData($"{Records}; with_other --discovery-srv cluster.test; {Start} {BySrv}")]
    public async Task The_member_becomes_part_of_the_cluster(string line)
    {
        await using var server = new IsolatedServer(NodeProgram.Ours, line, _folder["s"]);

        Assert.True(await server.BecomesReadyAsync(), server.Output.Text);
        JsonArray members = JsonNode.Parse((await server.QueryAsync())[1])!["members"]!.AsArray();
        Assert.Equal(2, members.Count);
        JsonNode? own = Assert.Single(members, member => (string?)member!["name"] == "a");
        Assert.Equal("http://one.test:2380", (string?)own!["peerURLs"]![0]);
    }

    [Fact]
    public async Task A_member_at_another_address_is_refused()
    {
        const string Line = $"{Added}; {Join} --initial-cluster a=http://127.0.0.4:2380,other=http://two.test:2380";
        await using var server = new IsolatedServer(NodeProgram.Ours, Line, _folder["s"]);

        Assert.False(await server.BecomesReadyAsync());
        Assert.Contains("at http://one.test:2380 is not in --initial-cluster", server.Output.Text);
    }

    [Fact]
    public async Task A_member_that_lost_its_data_starts_again_only_with_another_token()
    {
        var first = new NodeSettings(_folder["m1"]);
        var second = new NodeSettings(_folder["m2"]) { Name = "m2" };
        second = second with { InitialCluster = $"m1={first.PeerUrl},m2={second.PeerUrl}" };
        await using var staying =
            NodeProcess.Launch(NodeProgram.Ours, first with { InitialCluster = second.InitialCluster });
        await using (await NodeProcess.StartAsync(NodeProgram.Ours, second))
        {
            // After a linearizable read, the first member knows that the second has started.
            Assert.True(await staying.WaitForOutputAsync("ready to serve", IsolatedServer.Deadline));
            (await ProgramRun.StartAsync(EtcdRelease.V35.Etcdctl, ["--endpoints", staying.Endpoint, "get", "k"]))
                .MustSucceed();
        }

        NodeSettings empty = second with { DataDirectory = _folder["empty"] };
        await using NodeProcess refused = await NodeProcess.StartToFailAsync(NodeProgram.Ours, empty);
        Assert.Contains("has already been bootstrapped", refused.Output);

        await using var renewed = NodeProcess.Launch(NodeProgram.Ours, empty with { Token = "renewed" });
        Assert.True(await renewed.WaitForOutputAsync("starting local member", IsolatedServer.Deadline), renewed.Output);
    }

    public void Dispose() => _folder.Dispose();
}
