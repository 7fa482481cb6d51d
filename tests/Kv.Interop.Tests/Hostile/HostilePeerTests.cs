using System.Net;
using System.Net.Sockets;
using System.Text;
using Etcdserverpb;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Hostile;

/// <summary>A broken or impersonated peer sends invalid messages to a cluster under write load. No member may crash or
/// diverge, and writes must continue.</summary>
public sealed class HostilePeerTests
{
    private const int Writes = 40;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Log messages that indicate an internal error.</summary>
    private static readonly string[] Alarming = ["unexpected exception while", "stopping after a fatal error"];

    [Fact]
    public async Task Forged_peer_messages_crash_no_member()
    {
        await using TestCluster cluster = await StartAsync();
        await using var writer = new SteadyWriter("k", () => [.. cluster.Nodes.Values]);
        await writer.MoreAsync(Writes, WaitTimeout);
        StatusResponse[] all = await Task.WhenAll(cluster.Nodes.Keys.Select(cluster.StatusAsync));
        ulong[] ids = [.. all.Select(status => status.Header.MemberId)];

        foreach ((int at, NodeProcess node) in cluster.Nodes.Values.Index())
        {
            StatusResponse now = await cluster.StatusAsync(node.Settings.Name);
            string process = await ProcessOfAsync(cluster.Nodes.Values.ElementAt((at + 1) % ids.Length));
            var lies = new ForgedPeerMessages(now.Header.ClusterId, now.RaftTerm, now.Leader, process);
            await lies.TellAsync(node, to: ids[at], from: ids[(at + 1) % ids.Length]);
            await writer.MoreAsync(Writes, WaitTimeout);
        }

        await MustBeWellAsync(cluster, writer);
        double?[] found = await Task.WhenAll(
            cluster.Nodes.Values.Select(node => Metrics.ReadAsync(node.Url, "kv_node_contradictions_total")));
        Assert.True(found.Sum() > 0, "nobody has noticed anything");
    }

    /// <summary>Replaces a member with a fake that replays its recorded traffic, whole or truncated, or sends garbage.
    /// </summary>
    [Theory]
    [Seeds(1)]
    public async Task A_misbehaving_peer_does_not_harm_the_other_members(int seed)
    {
        await using TestCluster cluster = await StartAsync();
        await cluster.LeadAsync("m1");
        await using var writer = new SteadyWriter("k", () => [.. cluster.Nodes.Values]);
        await writer.MoreAsync(Writes, WaitTimeout);
        NodeSettings mad = cluster.Nodes["m3"].Settings;
        var recordings = new Dictionary<string, byte[]>();
        foreach (string name in new[] { "m1", "m2" })
        {
            foreach (string kind in new[] { "message", "msgapp" })
            {
                string path = $"/raft/stream/{kind}/{await cluster.IdOfAsync(name):x}";
                string process = await ProcessOfAsync(cluster.Nodes[name]);
                recordings[path] = await RecordAsync(mad, path, process, await cluster.StatusAsync("m3"));
            }
        }

        await cluster.KillAsync("m3");
        var answers = new BrokenPeerResponses(new Random(seed), recordings);
        await using (var peer = new RawPeer(answers.AnswerAsync, IPEndPoint.Parse(mad.PeerAddress)))
        {
            await cluster.UntilAsync("it was asked often", () => Task.FromResult(peer.Requests >= 100));
            await writer.MoreAsync(Writes, WaitTimeout);
        }

        await cluster.RestartAsync("m3");
        await MustBeWellAsync(cluster, writer);
    }

    private static Task<TestCluster> StartAsync() =>
        TestCluster.StartAsync([NodeProgram.Ours, NodeProgram.Ours, NodeProgram.Ours]);

    private static async Task<string> ProcessOfAsync(NodeProcess node)
    {
        using var client = new HttpClient { DefaultRequestHeaders = { { "X-Process-Id", "test" } } };
        using HttpResponseMessage response = await client.GetAsync(new Uri($"{node.Settings.PeerUrl}/members"));
        return response.Headers.GetValues("X-Process-Id").Single();
    }

    private static async Task MustBeWellAsync(TestCluster cluster, SteadyWriter writer)
    {
        await writer.MoreAsync(Writes, WaitTimeout);
        await writer.MustAllBeAtAsync(cluster.Nodes["m2"]);
        await cluster.MustAgreeAsync();
        Assert.Equal(["m1", "m2", "m3"], await cluster.MemberNamesAsync());
        foreach (NodeProcess node in cluster.Nodes.Values)
        {
            Assert.False(node.HasExited, node.Output);
            foreach (string alarm in Alarming)
                Assert.DoesNotContain(alarm, node.Output, StringComparison.Ordinal);
        }
    }

    /// <summary>Records a member's peer stream, including the response headers, until the real peer reconnects and
    /// takes it over.</summary>
    private static async Task<byte[]> RecordAsync(
        NodeSettings settings, string path, string process, StatusResponse status)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPEndPoint.Parse(settings.PeerAddress));
        NetworkStream connection = client.GetStream();
        await connection.WriteAsync(Encoding.ASCII.GetBytes(
            $"GET {path} HTTP/1.1\r\nHost: x\r\nX-Server-From: {path.Split('/')[^1]}\r\nX-Server-Version: 3.7.1\r\n"
            + $"X-Min-Cluster-Version: 3.0.0\r\nX-Raft-To: {status.Header.MemberId:x}\r\n"
            + $"X-Process-Id: {process}\r\nX-Etcd-Cluster-Id: {status.Header.ClusterId:x}\r\n\r\n"));
        using var recorded = new MemoryStream();
        try
        {
            await connection.CopyToAsync(recorded).WaitAsync(WaitTimeout);
        }
        catch (IOException)
        {
            // The real peer took over the stream.
        }

        return recorded.ToArray();
    }
}
