using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Grpc;
using Kv.Node.Tests.Grpc;
using Kv.Node.Tests.Grpc.Proto;
using Kv.Node.Tests.Tls;
using Kv.Server.Calls;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Calls;

/// <summary>Tests that a call or a connection that cannot finish releases what it holds, and harms no other.</summary>
public sealed class StalledClientTests
{
    private readonly ConnectionQuota _quota = new();

    [Fact]
    public async Task A_paused_stream_is_reset_only_for_its_memory_and_its_neighbour_stays()
    {
        await using NotesServer server = await NotesServer.StartAsync(quota: _quota);
        using Socket client = RawHttp2.Connect(server.Port);
        client.Send([
            .. RawHttp2.Preface,
            .. RawHttp2.Frame(RawHttp2.Settings, 0, 0, [0, RawHttp2.InitialWindowSize, 0, 0, 1, 0]),
            .. RawHttp2.Call(1, "/kv.test.Notes/Talk"),
            .. RawHttp2.Call(3, "/kv.test.Notes/Count"),
            .. RawHttp2.Message(3, new Note { Text = "flood", Number = 10_000 }.ToByteArray()),
        ]);
        RawFrame.Read(client, until: RawHttp2.Data);

        Assert.Empty(Resets(isMemoryShort: false));
        Assert.Equal([0, 0, 0, 2], Assert.Single(Resets(isMemoryShort: true)).Payload); // INTERNAL_ERROR

        client.Send(RawHttp2.Message(1, []));
        RawFrame.Read(client, until: RawHttp2.Data);
        Assert.Equal((1, 0), (_quota.Refused(ConnectionLimit.Paused), _quota.Refused(ConnectionLimit.Memory)));

        List<RawFrame> Resets(bool isMemoryShort) =>
        [
            .. Enumerable.Range(0, 2 * ConnectionQuota.StallChecks).SelectMany(_ =>
            {
                if (isMemoryShort)
                    _quota.Memory.Responses.OnRefused();
                _quota.CloseStalled();
                return RawFrame.Drain(client).Where(frame => frame.Type == RawHttp2.Reset);
            }),
        ];
    }

    [Fact]
    public async Task Closing_does_not_wait_forever_for_a_client_that_reads_nothing()
    {
        var answered = new TaskCompletionSource();
        var options = new GrpcServerOptions
        {
            PlainHttp = async call =>
            {
                // The handler ends with more unsent than the sockets' buffers hold.
                call.ResponseHeaders.ContentLength = 16 << 20;
                call.ResponseBody.Write(new byte[16 << 20]);
                ValueTask<FlushResult> flushing = call.ResponseBody.FlushAsync();
                call.ResponseBody.CancelPendingFlush();
                await flushing;
                answered.SetResult();
            },
        };
        await using SecuredServer server = await SecuredServer.StartAsync(options: options, quota: _quota);
        await using SslStream client = await server.ConnectAsync();
        await client.WriteAsync("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"u8.ToArray());
        await answered.Task.WaitAsync(Eventually.Deadline);

        await server.Time.AdvanceUntilAsync(TimeSpan.FromSeconds(30), () => _quota.Count == 0, "its slot is free");
        Assert.Equal(1, _quota.Refused(ConnectionLimit.Stalled));
    }

    [Fact]
    public async Task A_handler_that_ends_as_cancelled_resets_its_stream()
    {
        await using var server = new GrpcServer(new GrpcServerOptions
        {
            PlainHttp = _ => throw new InvalidOperationException(),
            Faulted = (_, _) => throw new OperationCanceledException(),
        });
        await server.StartAsync([new IPEndPoint(IPAddress.Loopback, 0)]);
        using var http = new HttpClient
        {
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };

        await Assert.ThrowsAsync<HttpRequestException>(() => http.GetAsync($"http://{server.EndPoints[0]}"));
    }

    [Theory]
    [InlineData(10)]
    [InlineData(1 << 20)]
    public async Task A_response_that_cannot_be_read_releases_its_pages(int bytes)
    {
        using var response = new BrokenResponse(bytes);
        await using var server = new GrpcServer(new GrpcServerOptions());
        server.AddUnary(
            "/kv.test.Notes/Echo",
            (_, call, reply) => ReadAttempt.Of(response, KvError.None, call, reply).SendAsync(call));
        await server.StartAsync([new IPEndPoint(IPAddress.Loopback, 0)]);
        using ClientChannel channel = TestChannels.Open($"http://{server.EndPoints[0]}");

        await Assert.ThrowsAsync<RpcException>(() => new Notes.NotesClient(channel).EchoAsync(new()).ResponseAsync);

        Assert.Equal(1, response.Disposals);
    }

    private sealed class BrokenResponse(int bytes) : IStoreResponse
    {
        public int Disposals { get; private set; }

        public long EncodedBytes => bytes;

        public int CopyTo(Span<byte> destination) => throw new IOException("unreadable");

        public long Shrink() => throw new IOException("unreadable");

        public void Dispose() => Disposals++;
    }
}
