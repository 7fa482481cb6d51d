using System.Net;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Crashes;

/// <summary>The leader's WAL thread blocks in the kernel, at the file of its next snapshot, while its network is fine.
/// </summary>
public sealed class StalledDiskTests
{
    private const int SnapshotEntries = 20;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);
    private static readonly ByteString Key = ByteString.CopyFromUtf8("lock");

    [Fact]
    public async Task A_stalled_leader_is_replaced_and_leases_renew_and_expire()
    {
        await using TestCluster cluster = await StartAsync(members: 3);
        string stalled = await cluster.LeaderAsync();
        string other = cluster.Nodes.Keys.First(name => name != stalled);
        NodeProcess node = cluster.Nodes[stalled];
        using (await BlockAsync(cluster, stalled))
        {
            await PutUntilStalledAsync(cluster, other, node);
            long held = await GrantAsync(cluster, other, seconds: 60);
            await ExpiringKey.PutAsync(cluster, other, new PutRequest { Key = Key });

            await cluster.UntilAsync("the lock expires", async () =>
                (await cluster.AskAsync<RangeResponse>(other, "KV/Range", new RangeRequest { Key = Key })).Count == 0);
            LeaseKeepAliveResponse renewed = await cluster.AskAsync<LeaseKeepAliveResponse>(
                other, "Lease/LeaseKeepAlive", new LeaseKeepAliveRequest { ID = held });

            Assert.Equal(60, renewed.TTL);
            Assert.NotEqual(stalled, await cluster.LeaderAsync());
            await RequireAsync(node, "/readyz", HttpStatusCode.ServiceUnavailable, "[-]disk failed: open ");
            await RequireAsync(node, "/health", HttpStatusCode.ServiceUnavailable, "DISK STALLED: open ");
            await RequireAsync(node, "/health?serializable=true", HttpStatusCode.OK, "DISK STALLED: open ");
            await RequireAsync(node, "/livez", HttpStatusCode.OK, "[!]disk stalled: open ");
        }

        Assert.True(await node.WaitForOutputAsync("the disk is no longer stalled", WaitTimeout), node.Output);
        await cluster.MustAgreeAsync();
        await cluster.UntilAsync(
            "the member is ready", async () => await GetAsync(node, "/readyz") == (HttpStatusCode.OK, "ok\n"));
    }

    [Fact]
    public async Task A_stalled_sole_voter_names_its_disk_and_stays_ready()
    {
        await using TestCluster cluster = await StartAsync(members: 1);
        NodeProcess node = cluster.Nodes["m1"];
        Task writes;
        using (await BlockAsync(cluster, "m1"))
        {
            writes = PutUntilStalledAsync(cluster, "m1", node);
            Assert.True(await node.WaitForOutputAsync("the disk is stalled", WaitTimeout), node.Output);

            await RequireAsync(node, "/readyz", HttpStatusCode.OK, "[!]disk stalled: open ");
            await RequireAsync(node, "/health", HttpStatusCode.OK, "DISK STALLED: open ");
        }

        await writes;
    }

    private static Task<TestCluster> StartAsync(int members) => TestCluster.StartAsync(
        [.. Enumerable.Repeat(NodeProgram.Ours, members)], "--snapshot-count", $"{SnapshotEntries}");

    private static string SnapDirectoryOf(NodeProcess node) =>
        Path.Combine(node.Settings.DataDirectory, "member", "snap");

    // The term and index of the next snapshot are not known exactly, so all likely names are blocked.
    private static async Task<OpenBlocker> BlockAsync(TestCluster cluster, string name)
    {
        StatusResponse status = await cluster.StatusAsync(name);
        string directory = SnapDirectoryOf(cluster.Nodes[name]);
        IEnumerable<string> paths =
            from term in Enumerable.Range((int)status.RaftTerm, 3)
            from index in Enumerable.Range((int)status.RaftIndex + 1, 5 * SnapshotEntries)
            select Path.Combine(directory, $"tmp.{term:x16}-{index:x16}.snap");
        return new OpenBlocker(Path.Combine(directory, "tmp.blocked"), paths);
    }

    private static Task PutUntilStalledAsync(TestCluster cluster, string through, NodeProcess stalled) =>
        cluster.UntilAsync("the log names the disk", async () =>
        {
            await cluster.AskAsync<PutResponse>(through, "KV/Put", new PutRequest { Key = Key });
            return stalled.Output.Split('\n').Any(line =>
                line.Contains("the disk is stalled", StringComparison.Ordinal)
                && line.Contains(SnapDirectoryOf(stalled), StringComparison.Ordinal));
        });

    private static async Task<long> GrantAsync(TestCluster cluster, string through, long seconds) =>
        (await cluster.AskAsync<LeaseGrantResponse>(
            through, "Lease/LeaseGrant", new LeaseGrantRequest { TTL = seconds })).ID;

    private static async Task RequireAsync(NodeProcess node, string path, HttpStatusCode status, string text)
    {
        (HttpStatusCode found, string body) = await GetAsync(node, path);
        Assert.Contains(text + SnapDirectoryOf(node), body, StringComparison.Ordinal);
        Assert.Equal(status, found);
    }

    private static async Task<(HttpStatusCode, string)> GetAsync(NodeProcess node, string path)
    {
        using var http = new HttpClient { Timeout = WaitTimeout };
        using HttpResponseMessage response = await http.GetAsync(new Uri(node.Url, path));
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }
}
