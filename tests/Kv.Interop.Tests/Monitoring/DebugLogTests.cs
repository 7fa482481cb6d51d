using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Client;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Monitoring;

public sealed class DebugLogTests(ITestOutputHelper output)
{
    private static readonly NodeProgram[] Three = [NodeProgram.Ours, NodeProgram.Ours, NodeProgram.Ours];
    private static readonly ByteString Key = ByteString.CopyFromUtf8("private-key");

    [Fact]
    public async Task One_member_logs_a_snapshot_an_election_and_a_rejected_append()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            Three, "--snapshot-count", "50", "--snapshot-catchup-entries", "5");
        await cluster.LeadAsync("m1");
        await cluster.KillAsync("m2");
        await using (new SteadyWriter("behind/", () => [.. cluster.Nodes.Values]))
            await cluster.MustCompactLogAsync();

        await cluster.RestartAsync("m2", "--log-level", "debug");
        NodeProcess logging = cluster.Nodes["m2"];
        await MustLogAsync(logging, "following a leader", "snapshot needed", "installing snap", "installed snapshot");

        await cluster.KillAsync("m3");
        await cluster.AskAsync<PutResponse>("m1", "KV/Put", new PutRequest { Key = Key });
        await cluster.KillAsync("m1");
        await cluster.RestartAsync("m3");
        await MustLogAsync(
            logging,
            "campaigning: ",
            "\"role\":\"Candidate\"",
            "vote request",
            "\"granted\":true",
            "\"role\":\"Leader\"",
            "append rejected",
            "append accepted");
        Assert.DoesNotContain("\"raft: ", cluster.Nodes["m3"].Output);

        await cluster.KillAsync("m3");
        await MustLogAsync(logging, "stepping down: no response from a quorum");
        output.WriteLine(logging.Output);
    }

    [Fact]
    public async Task A_watcher_that_falls_behind_is_logged_until_it_catches_up()
    {
        const int Puts = 40;
        using var folder = new TempDirectory();
        await using NodeProcess node = await NodeProcess.StartAsync(
            NodeProgram.Ours, new NodeSettings(folder["m1"]) { Extra = ["--log-level", "debug"] });
        using var channel = new ClientChannel(node.Url, new GrpcChannelOptions { MaxReceiveMessageSize = null });
        using var watch = new Watch.WatchClient(channel).Watch(deadline: DateTime.UtcNow.AddMinutes(2));
        await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new WatchCreateRequest { Key = Key } });
        Assert.True(await watch.ResponseStream.MoveNext());

        var put = new PutRequest { Key = Key, Value = ByteString.CopyFrom(new byte[1_000_000]) };
        for (int count = 0; count < Puts; count++)
            await new KV.KVClient(channel).PutAsync(put);
        for (int events = 0; events < Puts; events += watch.ResponseStream.Current.Events.Count)
            Assert.True(await watch.ResponseStream.MoveNext());

        await MustLogAsync(node, "behind: the client reads too slowly", "\"caught up\",\"stream\":1");
        Assert.DoesNotContain(Key.ToStringUtf8(), node.Output);
    }

    private static async Task MustLogAsync(NodeProcess node, params string[] inOrder)
    {
        bool HasAll(string line)
        {
            string log = node.Output;
            int at = 0;
            return inOrder.All(text => (at = log.IndexOf(text, at, StringComparison.Ordinal)) >= 0);
        }

        Assert.True(await node.WaitForOutputAsync(HasAll, TimeSpan.FromSeconds(60)), node.Output);
    }
}
