using System.Net;
using Etcdserverpb;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Starting;

/// <summary>Starts a member in a network where its peers are late, missing or on another address family.</summary>
public sealed class NetworkTests : IDisposable
{
    private const string Start = "bare --name a --listen-peer-urls http://127.0.0.2:2380 "
        + "--initial-advertise-peer-urls http://one.test:2380 --initial-cluster a=http://one.test:2380";

    private readonly TempDirectory _folder = new();

    [Fact]
    public async Task An_unreachable_peer_is_logged_with_its_URL_and_the_cause()
    {
        const string Line = $"{Start},b=http://misspelt.test:2380,c=http://two.test:2380";
        await using var server = new IsolatedServer(NodeProgram.Ours, Line, _folder["s"]);

        foreach (string text in (string[])["\"http://misspelt.test:2380\"", "Connection refused (two.test:2380)"])
        {
            bool isLogged = await server.Output.WaitForOutputAsync(
                line => line.Contains("cannot connect to a peer") && line.Contains(text), IsolatedServer.Deadline);
            Assert.True(isLogged, server.Output.Text);
        }
    }

    [Fact]
    public async Task A_joining_member_retries_until_the_cluster_answers()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours]);
        NodeSettings first = cluster.Nodes["m1"].Settings;
        var second = new NodeSettings(_folder["m2"]) { Name = "m2", IsJoining = true };
        second = second with { InitialCluster = $"m1={first.PeerUrl},m2={second.PeerUrl}" };
        await cluster.AskAsync<MemberAddResponse>(
            "m1", "Cluster/MemberAdd", new MemberAddRequest { IsLearner = true, PeerURLs = { second.PeerUrl } });
        await cluster.StopAsync("m1");

        await using var joining = NodeProcess.Launch(NodeProgram.Ours, second);
        await using (var silent = new RawPeer((_, _, _) => Task.CompletedTask, IPEndPoint.Parse(first.PeerAddress)))
            await cluster.UntilAsync("m2 asks", () => Task.FromResult(silent.Requests > 0 || joining.HasExited));
        await cluster.RestartAsync("m1");

        Assert.True(await joining.WaitForOutputAsync("ready to serve", IsolatedServer.Deadline), joining.Output);
    }

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("[::1]")]
    public async Task The_IPv4_wildcard_accepts_both_families(string host)
    {
        string line = $"ask_at 'http://{host}:2379' --globoff; "
            + "etcd --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://localhost:2379";
        await using var server = new IsolatedServer(NodeProgram.Ours, line, _folder["s"]);

        Assert.True(await server.BecomesReadyAsync(), server.Output.Text);
        Assert.Contains(await server.QueryAsync(), body => body.Contains("\"health\":\"true\""));
    }

    public void Dispose() => _folder.Dispose();
}
