using System.Net;
using System.Net.Sockets;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;

namespace Kv.Interop.Tests.Overload;

/// <summary>Runs members with few descriptors, little memory or little address space.</summary>
public sealed class ResourceLimitTests : IDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);
    private static readonly PutRequest Put = new() { Key = ByteString.CopyFromUtf8("k") };

    private readonly TempDirectory _folder = new();
    private readonly List<Socket> _sockets = [];

    public void Dispose()
    {
        _sockets.ForEach(socket => socket.Dispose());
        _folder.Dispose();
    }

    [Fact]
    public async Task A_member_raises_its_soft_limit_on_open_files()
    {
        await using NodeProcess node = await StartAsync(new(_folder["m1"]) { Limits = ["--nofile=1024:2048"] });

        Assert.Equal(2048, await Metrics.ReadAsync(node.Url, "process_max_fds"));
        Assert.Equal(1152, await Metrics.ReadAsync(node.Url, "kv_node_connections_max{port=\"client\"}"));
    }

    [Fact]
    public async Task With_all_ports_full_a_member_writes_its_files_and_answers_probes()
    {
        string metrics = Loopback.NextAddress();
        await using NodeProcess node = await StartAsync(new(_folder["m1"])
        {
            Limits = ["--nofile=1024"],
            Extra = ["--snapshot-count=10", $"--listen-metrics-urls=http://{metrics}"],
        });
        using var client = new ApiClient(node.Url);
        await client.CallAsync<PutResponse>("KV/Put", Put);

        // Every second connection never says which protocol it speaks.
        foreach (string address in (string[])[node.Endpoint, node.Settings.PeerAddress, metrics])
        {
            for (int count = 0; count < 1050; count++)
                Connect(address).Send(count % 2 == 0 ? RawHttp2.Opening() : []);
        }

        using var probe = new HttpClient { Timeout = WaitTimeout };
        foreach (string url in (string[])[$"{node.Url}readyz", $"http://{metrics}/livez"])
            Assert.Equal(HttpStatusCode.OK, (await probe.GetAsync(url)).StatusCode);
        await probe.GetStringAsync($"{node.Settings.PeerUrl}/version");
        Assert.Equal(576, await Metrics.ReadAsync(node.Url, "kv_node_connections{port=\"client\"}"));
        for (int count = 0; count < 50; count++)
            await client.CallAsync<PutResponse>("KV/Put", Put);
        Assert.True(await node.WaitForOutputAsync("saved snapshot", WaitTimeout), node.Output);

        using var late = new ApiClient(node.Url);
        await late.CallAsync<StatusResponse>("Maintenance/Status", new StatusRequest());
        ApiException refused = await Assert.ThrowsAsync<ApiException>(() => late.CallAsync<PutResponse>("KV/Put", Put));
        Assert.Equal("etcdserver: too many connections", refused.Detail);
        Assert.True(await node.WaitForOutputAsync("too many connections", WaitTimeout), node.Output);
    }

    [Fact]
    public async Task Clients_that_take_no_responses_do_not_exhaust_the_heap()
    {
        await using NodeProcess node = await StartAsync(new(_folder["m1"])
        {
            Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = $"{384 << 20:x}" },
        });
        using var client = new ApiClient(node.Url);
        var large = new PutRequest { Key = Put.Key, Value = ByteString.CopyFrom(new byte[50_000]) };
        await client.CallAsync<PutResponse>("KV/Put", Put);

        // A connection reports its memory in steps, so it may keep counting a large request until it is closed.
        using (var writer = new ApiClient(node.Url))
            await writer.CallAsync<PutResponse>("KV/Put", large);

        byte[] reads =
            [.. RawHttp2.Opening(), .. Calls(9000, "/etcdserverpb.KV/Range", new RangeRequest { Key = Put.Key })];
        for (int count = 0; count < 5; count++)
            await SendUnlessClosedAsync(Connect(node.Endpoint), reads);

        Assert.True(await node.WaitForOutputAsync("rejected requests for lack of memory", WaitTimeout), node.Output);
        await client.CallAsync<PutResponse>("KV/Put", Put);
        Assert.DoesNotContain(nameof(OutOfMemoryException), node.Output);
        _sockets.ForEach(socket => socket.Dispose());
        await Metrics.WaitForAsync(node.Url, "kv_node_requests_in_flight", 0);
        await Metrics.WaitForAsync(node.Url, "kv_node_connection_memory_bytes{port=\"client\"}", 0);
        await client.CallAsync<PutResponse>("KV/Put", Put);
    }

    [Fact]
    public async Task Requests_that_a_follower_forwards_share_a_few_connections()
    {
        const int Count = 1500;
        await using TestCluster cluster = await TestCluster.StartAsync(
            [NodeProgram.Ours, NodeProgram.Ours], settings => settings with { Limits = ["--nofile=1024"] });
        string leader = await cluster.LeaderAsync();
        NodeProcess follower = cluster.Nodes.Single(member => member.Key != leader).Value;

        Socket socket = Connect(follower.Endpoint);
        socket.ReceiveTimeout = (int)WaitTimeout.TotalMilliseconds;

        // With long cluster and member IDs, the responses exceed the default window.
        await socket.SendAsync(RawHttp2.Opening(windowBytes: 1 << 20));
        await socket.SendAsync(Calls(Count, "/etcdserverpb.Lease/LeaseTimeToLive", new LeaseTimeToLiveRequest()));
        new StreamEndReader(socket).Await(Count);

        const string Refused = "kv_node_connections_refused_total{port=\"peer\",reason=\"connections\"}";
        Assert.Equal(0, await Metrics.ReadAsync(cluster.Nodes[leader].Url, Refused));
    }

    [Fact]
    public async Task A_member_and_the_offline_tools_run_within_16_GiB_of_address_space()
    {
        string limit = $"--as={16L << 30}";
        await using NodeProcess node = await StartAsync(new(_folder["m1"]) { Limits = [limit] });
        using var client = new ApiClient(node.Url);
        await client.CallAsync<PutResponse>("KV/Put", Put);
        await node.StopAsync();

        string database = Path.Combine(node.Settings.DataDirectory, "member", "snap", "db");
        ProgramRun status =
            await ProgramRun.StartAsync("prlimit", [limit, NodeProgram.Ours.File, "snapshot", "status", database]);
        Assert.Equal(0, status.ExitCode);
    }

    private static Task<NodeProcess> StartAsync(NodeSettings settings) =>
        NodeProcess.StartAsync(NodeProgram.Ours, settings);

    private static byte[] Calls(int count, string path, IMessage request) =>
    [
        .. Enumerable.Range(0, count).Select(call => (2 * call) + 1)
            .SelectMany(stream => RawHttp2.Call(stream, path).Concat(RawHttp2.Message(stream, request.ToByteArray()))),
    ];

    private static async Task SendUnlessClosedAsync(Socket socket, byte[] bytes)
    {
        try
        {
            await socket.SendAsync(bytes).WaitAsync(WaitTimeout);
        }
        catch (SocketException)
        {
            // The member closed the connection.
        }
    }

    private Socket Connect(string address)
    {
        _sockets.Add(RawHttp2.Connect(IPEndPoint.Parse(address)));
        return _sockets[^1];
    }
}
