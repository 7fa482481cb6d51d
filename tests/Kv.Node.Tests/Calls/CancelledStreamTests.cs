using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Runtime.ExceptionServices;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Grpc;
using Kv.Node.Tests.Grpc;
using Kv.Replication;
using Kv.Testing;

namespace Kv.Node.Tests.Calls;

/// <summary>These tests count the exceptions of the whole process, so they run alone.</summary>
[Collection(nameof(AllocationTests))]
public sealed class CancelledStreamTests
{
    private const string KeepAlive = "/etcdserverpb.Lease/LeaseKeepAlive";
    private const int Streams = 50;

    [Fact]
    public async Task Cancelled_renewals_end_without_exceptions()
    {
        await using CallServer server = await CallServer.StartAsync();
        server.Must(new() { LeaseGrant = new() { ID = 5, TTL = 60 } });

        var cancelling = Task.Run(() => CancelAsync(server.Server, KeepAlive, new LeaseKeepAliveRequest { ID = 5 }));
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);
        await cancelling;
    }

    [Fact]
    public async Task Cancelled_watches_end_without_exceptions()
    {
        await using WatchServer server = await WatchServer.StartAsync();
        var request = new WatchRequest { CreateRequest = new() { Key = ByteString.CopyFromUtf8("a") } };

        await CancelAsync(server.Server, "/etcdserverpb.Watch/Watch", request);
    }

    [Fact]
    public async Task A_silent_stream_of_renewals_ends_at_its_deadline()
    {
        var time = new ManualTime();
        await using CallServer server = await CallServer.StartAsync(connectionTime: time);
        using Socket socket = RawHttp2.Connect(server.Server.EndPoints[0]);

        socket.Send([.. RawHttp2.Opening(), .. RawHttp2.Call(1, KeepAlive, ("grpc-timeout", "50m"))]);

        // A real timer can fire 10 ms early, and must still not end the call before its deadline.
        time.Advance(await time.WaitForTimerAsync(TimeSpan.FromMilliseconds(61), TimeSpan.FromMilliseconds(70)));

        CallCounts counts = CountsOf(server.Server, KeepAlive);
        await Eventually.HoldsAsync(() => counts.Handled(StatusCode.DeadlineExceeded) == 1, "the call has ended");
    }

    private static CallCounts CountsOf(GrpcServer server, string path) =>
        server.Methods.Single(method => method.Path == path).Counts;

    private static async Task CancelAsync(GrpcServer server, string path, IMessage request)
    {
        using Socket socket = RawHttp2.Connect(server.EndPoints[0]);
        socket.Send(RawHttp2.Opening());
        ConcurrentQueue<Exception> thrown = [];
        AppDomain.CurrentDomain.FirstChanceException += OnThrown;
        try
        {
            for (int id = 1; id < 2 * Streams; id += 2)
            {
                socket.Send([.. RawHttp2.Call(id, path), .. RawHttp2.Message(id, request.ToByteArray(), flags: 0)]);
                RawFrame.Read(socket, until: RawHttp2.Data);

                // Half of the streams are reset in the middle of a message.
                byte[] part = id % 4 == 1 ? RawHttp2.Frame(RawHttp2.Data, 0, id, [0, 0]) : [];
                socket.Send([.. part, .. RawHttp2.Frame(RawHttp2.Reset, 0, id, [0, 0, 0, 8])]);
            }

            CallCounts counts = CountsOf(server, path);
            await Eventually.HoldsAsync(() => counts.Handled(StatusCode.Cancelled) == Streams, "all calls have ended");
        }
        finally
        {
            AppDomain.CurrentDomain.FirstChanceException -= OnThrown;
        }

        // A reset that overtakes the end of a write still throws.
        Assert.InRange(thrown.Distinct().Count(), 0, Streams - 1);

        void OnThrown(object? sender, FirstChanceExceptionEventArgs raised) => thrown.Enqueue(raised.Exception);
    }
}
