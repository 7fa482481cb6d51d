using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Kv.Grpc;
using Kv.Testing;

namespace Kv.Node.Tests.Grpc;

/// <summary>A stopping server refuses no call that a client has sent before it knew of the stop.</summary>
public sealed class GracefulCloseTests
{
    [Fact]
    public async Task A_call_that_crosses_the_first_goaway_is_answered()
    {
        await using var server = new GrpcServer(new GrpcServerOptions());
        using NetworkStream client = await ConnectAsync(server);

        Task stopped = server.StopAsync(TimeSpan.FromMinutes(2));
        Assert.Equal(int.MaxValue, BinaryPrimitives.ReadInt32BigEndian(await NextAsync(client, RawHttp2.GoAway)));
        byte[]? ping = await NextAsync(client, RawHttp2.Ping);
        await SendAsync(client, [.. RawHttp2.Call(1, "/a/b"), .. RawHttp2.Message(1, [])]);
        Assert.NotNull(await NextAsync(client, RawHttp2.Headers));
        await SendAsync(client, RawHttp2.Frame(RawHttp2.Ping, RawHttp2.Acknowledges, 0, ping));

        Assert.Equal(1, BinaryPrimitives.ReadInt32BigEndian(await NextAsync(client, RawHttp2.GoAway)));
        await stopped.WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task A_client_that_reads_only_with_its_next_call_finds_no_refusal()
    {
        await using var server = new GrpcServer(new GrpcServerOptions());
        using NetworkStream client = await ConnectAsync(server);

        await server.StopAsync(TimeSpan.Zero);

        Assert.Equal(int.MaxValue, BinaryPrimitives.ReadInt32BigEndian(await NextAsync(client, RawHttp2.GoAway)));
        Assert.Null(await NextAsync(client, RawHttp2.GoAway));
    }

    private static async Task<NetworkStream> ConnectAsync(GrpcServer server)
    {
        await server.StartAsync([new IPEndPoint(IPAddress.Loopback, 0)], TestContext.Current.CancellationToken);
        var client = new NetworkStream(RawHttp2.Connect(server.EndPoints[0]), ownsSocket: true);
        await SendAsync(client, RawHttp2.Opening());
        await NextAsync(client, RawHttp2.Settings);
        return client;
    }

    private static ValueTask SendAsync(NetworkStream client, byte[] frames) =>
        client.WriteAsync(frames, TestContext.Current.CancellationToken);

    // Returns the payload of the next frame of this type, or null if the connection ends first.
    private static async Task<byte[]?> NextAsync(NetworkStream client, byte type)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        byte[] head = new byte[RawHttp2.FrameHeaderBytes];
        while (await client.ReadAtLeastAsync(head, head.Length, throwOnEndOfStream: false, limit.Token) > 0)
        {
            byte[] payload = new byte[BinaryPrimitives.ReadInt32BigEndian(head) >>> 8];
            await client.ReadExactlyAsync(payload, limit.Token);
            if (head[3] == type)
                return payload;
        }

        return null;
    }
}
