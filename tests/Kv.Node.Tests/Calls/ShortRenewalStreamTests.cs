using System.Net.Sockets;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Grpc;
using Kv.Node.Tests.Grpc;
using Kv.Replication;
using Kv.Testing;

namespace Kv.Node.Tests.Calls;

/// <summary>Tests streams that carry one renewal each, as KeepAliveOnce of etcd's Go client sends them. A connection
/// reuses the objects of such streams. One test measures the allocations of the process, so these tests run alone.
/// </summary>
[Collection(nameof(AllocationTests))]
public sealed class ShortRenewalStreamTests
{
    private const string KeepAlive = "/etcdserverpb.Lease/LeaseKeepAlive";
    private const string Range = "/etcdserverpb.KV/Range";
    private const int GrpcPrefixBytes = 5;

    [Fact]
    public async Task A_stream_that_was_reset_at_any_point_leaves_nothing_to_the_next_call()
    {
        await using CallServer server = await StartWithLeasesAsync();
        using Socket socket = Connect(server);
        CallCounts counts = CountsOf(server);
        byte[] range = new RangeRequest { Key = ByteString.CopyFromUtf8("a"), Serializable = true }.ToByteArray();

        int stream = 1;
        for (int round = 0; round < 60; round++)
        {
            long endedBefore = EndedCalls(counts);
            BeginStream(socket, stream, progress: round % 6);
            socket.Send(Reset(stream));
            await Eventually.HoldsAsync(() => EndedCalls(counts) > endedBefore, "the call has ended");
            RawFrame.Drain(socket);

            // The next calls get the objects of that stream. Either kind of call comes first in some rounds.
            stream += 2;
            if (round % 12 < 6)
            {
                socket.Send([.. RawHttp2.Call(stream, Range), .. RawHttp2.Message(stream, range)]);
                Assert.NotNull(RangeResponse.Parser.ParseFrom(ReadMessage(socket)).Header);
                stream += 2;
            }

            socket.Send([.. RawHttp2.Call(stream, KeepAlive), .. Renewal(stream, lease: 2)]);
            LeaseKeepAliveResponse response = LeaseKeepAliveResponse.Parser.ParseFrom(ReadMessage(socket));
            Assert.Equal((2, 90), (response.ID, response.TTL));

            long succeededBefore = counts.Handled(StatusCode.OK);
            socket.Send(EndOfRequests(stream));
            RawFrame.Read(socket, until: RawHttp2.Headers);
            Assert.Equal(succeededBefore + 1, counts.Handled(StatusCode.OK));
            stream += 2;
        }
    }

    /// <summary>New stream objects alone would take 6 KiB.</summary>
    [Fact]
    public async Task A_renewal_on_its_own_stream_allocates_no_stream_objects()
    {
        const int Renewals = 300;
        await using CallServer server = await StartWithLeasesAsync();
        using Socket socket = Connect(server);
        byte[][] requests = [.. Enumerable.Range(0, Renewals).Select(number => RenewalAfterReset((2 * number) + 1))];

        long before = GC.GetTotalAllocatedBytes(precise: true);
        long ofClientBefore = GC.GetAllocatedBytesForCurrentThread();
        foreach (byte[] request in requests)
        {
            socket.Send(request);
            RawFrame.Read(socket, until: RawHttp2.Data);
        }

        long ofClient = GC.GetAllocatedBytesForCurrentThread() - ofClientBefore;
        long ofServer = GC.GetTotalAllocatedBytes(precise: true) - before - ofClient;
        Assert.InRange(ofServer / Renewals, 0, 4096);
    }

    /// <summary>The connection holds the acknowledgement back, in the hope of sending it with the response.</summary>
    [Fact]
    public async Task A_ping_that_arrives_with_a_renewal_is_answered_while_the_renewal_waits()
    {
        await using CallServer server = await CallServer.StartAsync();
        using Socket socket = Connect(server);
        RawFrame.Drain(socket);

        // Without a request message, the handler gives the connection nothing to send.
        socket.Send([.. RawHttp2.Frame(RawHttp2.Ping, 0, 0, new byte[8]), .. RawHttp2.Call(1, KeepAlive)]);

        RawFrame answer = Assert.Single(RawFrame.Read(socket, until: RawHttp2.Ping));
        Assert.Equal(RawHttp2.Acknowledges, answer.Flags);
    }

    [Fact]
    public async Task A_malformed_renewal_ends_its_stream_with_an_internal_error()
    {
        await using CallServer server = await CallServer.StartAsync();
        using Socket socket = Connect(server);

        socket.Send([.. RawHttp2.Call(1, KeepAlive), .. RawHttp2.Message(1, [0x08], flags: 0)]);

        RawFrame.Read(socket, until: RawHttp2.Headers);
        Assert.Equal(1, CountsOf(server).Handled(StatusCode.Internal));
    }

    /// <summary>Sends the start of a stream, and stops at one of six points.</summary>
    private static void BeginStream(Socket socket, int stream, int progress)
    {
        byte[] headers = RawHttp2.Call(stream, KeepAlive);
        byte[] renewal = Renewal(stream, lease: 1);
        byte[] halfOfRenewal = RawHttp2.Frame(RawHttp2.Data, 0, stream, [0, 0]);
        if (progress < 3)
        {
            byte[][] bodies = [[], halfOfRenewal, renewal];
            socket.Send([.. headers, .. bodies[progress]]);
            return;
        }

        socket.Send([.. headers, .. renewal]);
        ReadMessage(socket);
        byte[][] sequels = [[], halfOfRenewal, EndOfRequests(stream)];
        socket.Send(sequels[progress - 3]);
    }

    private static async Task<CallServer> StartWithLeasesAsync()
    {
        CallServer server = await CallServer.StartAsync();
        server.Must(new() { LeaseGrant = new() { ID = 1, TTL = 60 } });
        server.Must(new() { LeaseGrant = new() { ID = 2, TTL = 90 } });

        // The first renewal confirms the leadership, and the others reuse that confirmation.
        using Socket socket = Connect(server);
        socket.Send([.. RawHttp2.Call(1, KeepAlive), .. Renewal(1, lease: 1), .. EndOfRequests(1)]);
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);
        await Eventually.HoldsAsync(() => EndedCalls(CountsOf(server)) == 1, "the first renewal has ended");
        return server;
    }

    private static Socket Connect(CallServer server)
    {
        Socket socket = RawHttp2.Connect(server.Server.EndPoints[0]);
        socket.Send(RawHttp2.Opening());
        return socket;
    }

    private static CallCounts CountsOf(CallServer server) =>
        server.Server.Methods.Single(method => method.Path == KeepAlive).Counts;

    private static long EndedCalls(CallCounts counts) =>
        counts.Handled(StatusCode.OK) + counts.Handled(StatusCode.Cancelled);

    private static byte[] ReadMessage(Socket socket) =>
        RawFrame.Read(socket, until: RawHttp2.Data)[^1].Payload[GrpcPrefixBytes..];

    private static byte[] Renewal(int stream, long lease) =>
        RawHttp2.Message(stream, new LeaseKeepAliveRequest { ID = lease }.ToByteArray(), flags: 0);

    private static byte[] RenewalAfterReset(int stream) =>
        [.. stream > 1 ? Reset(stream - 2) : [], .. RawHttp2.Call(stream, KeepAlive), .. Renewal(stream, lease: 1)];

    private static byte[] EndOfRequests(int stream) => RawHttp2.Frame(RawHttp2.Data, RawHttp2.EndStream, stream, []);

    private static byte[] Reset(int stream) => RawHttp2.Frame(RawHttp2.Reset, 0, stream, [0, 0, 0, 8]);
}
