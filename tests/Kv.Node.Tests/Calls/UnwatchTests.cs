using System.Net.Sockets;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Grpc;
using Kv.Memory;
using Kv.Node.Tests.Grpc;
using Kv.Node.Tests.Store;
using Kv.Server.Calls;
using Kv.Testing;

namespace Kv.Node.Tests.Calls;

/// <summary>A client cancels its last watcher and half-closes the stream in one step.</summary>
public sealed class UnwatchTests
{
    [Fact]
    public async Task Nothing_follows_the_confirmation_until_the_client_resets_the_stream()
    {
        await using WatchServer server = await WatchServer.StartAsync();
        using Socket socket = Unwatch(server);
        await WaitForTimerAsync(server);
        Assert.DoesNotContain(RawFrame.Drain(socket), frame => frame.Type is RawHttp2.Headers or RawHttp2.Reset);

        socket.Send(RawHttp2.Frame(RawHttp2.Reset, 0, 1, [0, 0, 0, 8]));

        await WaitForEndAsync(server);
        Assert.DoesNotContain(RawFrame.Drain(socket), frame => frame.Type is RawHttp2.Headers or RawHttp2.Reset);
    }

    [Fact]
    public async Task A_stream_that_the_client_abandons_ends_after_a_while()
    {
        await using WatchServer server = await WatchServer.StartAsync();
        using Socket socket = Unwatch(server);

        server.Time.Advance(await WaitForTimerAsync(server));

        Assert.Equal(RawHttp2.EndStream, RawFrame.Read(socket, until: RawHttp2.Headers)[^1].Flags & RawHttp2.EndStream);
        await WaitForEndAsync(server);
    }

    [Fact]
    public async Task The_stream_ends_at_once_while_the_memory_for_streams_is_scarce()
    {
        var memory = new MemoryBudget(heapBytes: 256 << 20);
        await using WatchServer server = await WatchServer.StartAsync(memory: memory);
        new MemoryAccount(memory).Streams.Add((memory.Streams.BytesMax / 2) + 1);

        using Socket socket = Unwatch(server);

        await WaitForEndAsync(server);
    }

    private static Socket Unwatch(WatchServer server)
    {
        var create = new WatchRequest { CreateRequest = new() { Key = "a".Bytes() } };
        Socket socket = RawHttp2.Connect(server.Server.EndPoints[0]);
        socket.Send(
        [
            .. RawHttp2.Opening(), .. RawHttp2.Call(1, "/etcdserverpb.Watch/Watch"),
            .. RawHttp2.Message(1, create.ToByteArray(), flags: 0),
        ]);
        Assert.True(Read(socket).Created);
        socket.Send(RawHttp2.Message(1, new WatchRequest { CancelRequest = new() }.ToByteArray()));
        Assert.True(Read(socket).Canceled);
        return socket;
    }

    private static WatchResponse Read(Socket socket) =>
        WatchResponse.Parser.ParseFrom(RawFrame.Read(socket, until: RawHttp2.Data)[^1].Payload.AsSpan(5));

    private static Task<TimeSpan> WaitForTimerAsync(WatchServer server) =>
        server.Time.WaitForTimerAsync(WatchSession.ResetWait, 2 * WatchSession.ResetWait);

    private static Task WaitForEndAsync(WatchServer server)
    {
        CallCounts counts = server.Server.Methods.Single().Counts;
        return Eventually.HoldsAsync(() => counts.Handled(StatusCode.Cancelled) == 1, "the call has ended");
    }
}
