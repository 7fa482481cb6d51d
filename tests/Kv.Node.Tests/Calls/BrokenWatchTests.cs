using Grpc.Core;
using Kv.Client;

namespace Kv.Node.Tests.Calls;

/// <summary>Tests Watch clients that send malformed requests.</summary>
public sealed class BrokenWatchTests
{
    private static readonly Marshaller<byte[]> Bytes =
        Marshallers.Create(static message => message, static message => message);

    private static readonly Method<byte[], byte[]> Watch =
        new(MethodType.DuplexStreaming, "etcdserverpb.Watch", "Watch", Bytes, Bytes);

    /// <summary>Repeated many times, because the race between the reader and the writer lasts only microseconds.
    /// </summary>
    [Fact]
    public async Task A_broken_idle_watch_stream_ends_at_once()
    {
        const int Rounds = 200;
        const int Streams = 25;
        await using WatchServer server = await WatchServer.StartAsync();
        using ClientChannel channel = server.Connect();
        CallInvoker calls = channel.CreateCallInvoker();
        for (int round = 0; round < Rounds; round++)
        {
            await Task.WhenAll(Enumerable.Range(0, Streams).Select(_ => BreakAsync(calls)))
                .WaitAsync(Eventually.Deadline);
        }
    }

    private static async Task BreakAsync(CallInvoker calls)
    {
        using AsyncDuplexStreamingCall<byte[], byte[]> call =
            calls.AsyncDuplexStreamingCall(Watch, host: null, default);
        await call.RequestStream.WriteAsync([0x0a, 0x7f]); // a truncated field
        RpcException thrown = await Assert.ThrowsAsync<RpcException>(() => call.ResponseStream.MoveNext());
        Assert.Equal(StatusCode.Internal, thrown.StatusCode);
    }
}
