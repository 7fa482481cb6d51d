using System.Net;
using System.Net.Sockets;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;

namespace Kv.Interop.Tests.Hostile;

/// <summary>Runs broken and malicious clients against a node. They may get any response or none, but the node must keep
/// serving other clients and leak no resources.</summary>
public sealed class HostileClientTests
{
    private const int Connections = 250;
    private const int CallsPerConnection = 40;
    private const int DroppedConnections = 1000;
    private const long MemoryMaxBytes = 200L * 1024 * 1024;
    private const int DescriptorsMax = 20;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(50);

    /// <summary>Log messages that indicate an internal error.</summary>
    private static readonly string[] Alarming = ["unexpected exception while handling", "stopping after a fatal error"];

    [Theory]
    [Seeds(1)]
    public async Task A_node_survives_ten_thousand_mutated_requests(int seed)
    {
        using var folder = new TempDirectory();
        await using NodeProcess node = await StartAsync(folder);
        var before = NodeResourceUsage.Of(node);
        var random = new Random(seed);
        var requests = new HostileRequests(random);
        for (int connection = 0; connection < Connections; connection++)
            SendCalls(node, requests);

        await MustBeWellAsync(node, before);
    }

    [Theory]
    [Seeds(1)]
    public async Task A_node_survives_a_thousand_randomly_dropped_connections(int seed)
    {
        using var folder = new TempDirectory();
        await using NodeProcess node = await StartAsync(folder);
        var before = NodeResourceUsage.Of(node);
        var random = new Random(seed);
        var requests = new HostileRequests(random);
        var open = new Queue<Socket>();
        for (int connection = 0; connection < DroppedConnections; connection++)
        {
            Socket socket = RawHttp2.Connect(EndPointOf(node));
            open.Enqueue(socket);
            TrySend(socket, [requests.ConnectionStart(), .. requests.BrokenCall(1).Take(random.Next(3))]);
            if (open.Count > random.Next(100))
                requests.Drop(open.Dequeue());
        }

        while (open.TryDequeue(out Socket? socket))
            requests.Drop(socket);
        await MustBeWellAsync(node, before);
    }

    [Fact]
    public async Task Stalled_watch_clients_use_bounded_memory_and_do_not_affect_others()
    {
        const int SilentClients = 40;
        const int Revisions = 400;
        using var folder = new TempDirectory();
        await using NodeProcess node = await StartAsync(folder);
        var before = NodeResourceUsage.Of(node);
        Socket[] silent = [.. Enumerable.Range(0, SilentClients).Select(_ => WatchInSilence(node))];
        await Processes.Metrics.WaitForAsync(node.Url, "etcd_debugging_mvcc_watcher_total", SilentClients);

        using var grpc = new RawGrpc(node.Url);
        await using RawStream reader = grpc.Open("/etcdserverpb.Watch/Watch");
        await reader.SendAsync(Create().ToByteArray());
        using var client = new ApiClient(node.Url);
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("w"), Value = ByteString.CopyFrom(new byte[65_536]) };
        var seen = new List<long>();
        for (int revision = 0; revision < Revisions; revision++)
        {
            await client.CallAsync<PutResponse>("KV/Put", put);
            if (revision % 50 == 0)
                seen.AddRange(await ReadAsync(reader, until: 2 + revision));
        }

        seen.AddRange(await ReadAsync(reader, until: 1 + Revisions));
        Assert.Equal(Enumerable.Range(2, Revisions).Select(revision => (long)revision), seen);
        Assert.InRange(NodeResourceUsage.Of(node).MemoryBytes - before.MemoryBytes, long.MinValue, 2 * MemoryMaxBytes);
        foreach (Socket socket in silent)
            socket.Dispose();
        await Processes.Metrics.WaitForAsync(node.Url, "etcd_debugging_mvcc_watcher_total", 1);
    }

    private static Task<NodeProcess> StartAsync(TempDirectory folder) => NodeProcess.StartAsync(
        NodeProgram.Ours, new NodeSettings(folder["m1"]) { Extra = ["--bcrypt-cost", "4"] });

    private static void SendCalls(NodeProcess node, HostileRequests requests)
    {
        using Socket socket = RawHttp2.Connect(EndPointOf(node));
        try
        {
            socket.Send(HostileRequests.Opening);
            for (int call = 0; call < CallsPerConnection; call++)
            {
                foreach (byte[] frame in requests.Call((2 * call) + 1))
                    socket.Send(frame);
            }

            // Every call must finish, valid or not. Then send a watch, which only the client can end.
            new StreamEndReader(socket).Await(CallsPerConnection);
            foreach (byte[] frame in requests.Watch((2 * CallsPerConnection) + 1))
                socket.Send(frame);
        }
        catch (SocketException fault) when (IsOver(fault))
        {
            // The node closed the connection.
        }
    }

    private static void TrySend(Socket socket, IEnumerable<byte[]> frames)
    {
        try
        {
            foreach (byte[] frame in frames)
                socket.Send(frame);
        }
        catch (SocketException fault) when (IsOver(fault))
        {
            // The node closed the connection.
        }
    }

    private static bool IsOver(SocketException fault) => fault.SocketErrorCode is
        SocketError.ConnectionReset or SocketError.Shutdown or SocketError.ConnectionAborted;

    private static Socket WatchInSilence(NodeProcess node)
    {
        Socket socket = RawHttp2.Connect(EndPointOf(node));
        socket.ReceiveBufferSize = 4096;
        socket.Send([
            .. RawHttp2.Opening(),
            .. RawHttp2.Call(1, "/etcdserverpb.Watch/Watch"),
            .. RawHttp2.Message(1, Create().ToByteArray(), flags: 0),
        ]);
        return socket;
    }

    private static WatchRequest Create() =>
        new() { CreateRequest = new WatchCreateRequest { Key = ByteString.CopyFromUtf8("w") } };

    private static async Task<List<long>> ReadAsync(RawStream stream, long until)
    {
        var revisions = new List<long>();
        while (revisions.Count == 0 || revisions[^1] < until)
        {
            byte[]? message = await stream.NextAsync(WaitTimeout);
            Assert.NotNull(message);
            revisions.AddRange(WatchResponse.Parser.ParseFrom(message).Events.Select(change => change.Kv.ModRevision));
        }

        return revisions;
    }

    private static async Task MustBeWellAsync(NodeProcess node, NodeResourceUsage before)
    {
        using var client = new ApiClient(node.Url);
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("well"), Value = ByteString.CopyFromUtf8("yes") };
        await client.CallAsync<PutResponse>("KV/Put", put);
        RangeResponse response = await client.CallAsync<RangeResponse>("KV/Range", new RangeRequest { Key = put.Key });
        Assert.Equal(put.Value, Assert.Single(response.Kvs).Value);
        Assert.False(node.HasExited);
        Assert.All(Alarming, text => Assert.DoesNotContain(text, node.Output));

        using var timer = new PeriodicTimer(Look);
        DateTime end = DateTime.UtcNow + WaitTimeout;
        NodeResourceUsage now;
        do
        {
            now = NodeResourceUsage.Of(node);
        }
        while (now.Descriptors > before.Descriptors + DescriptorsMax
            && DateTime.UtcNow < end && await timer.WaitForNextTickAsync());
        Assert.InRange(now.Descriptors, 0, before.Descriptors + DescriptorsMax);
        Assert.InRange(now.MemoryBytes - before.MemoryBytes, long.MinValue, MemoryMaxBytes);
    }

    private static IPEndPoint EndPointOf(NodeProcess node) => IPEndPoint.Parse(node.Endpoint);
}
