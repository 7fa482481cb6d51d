using System.Net;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Client;
using Kv.Ctl.Connections;
using Kv.Node.Tests.Grpc.Proto;
using Kv.Testing;

namespace Kv.Node.Tests.Grpc;

/// <summary>Tests the behavior that <see cref="ClientChannel"/> adds to Grpc.Net.Client.</summary>
public sealed class ClientChannelTests
{
    [Fact]
    public async Task The_first_call_after_a_server_starts_succeeds()
    {
        string address = Nowhere();
        using ClientChannel channel = TestChannels.Open(address);
        var client = new Notes.NotesClient(channel);
        for (int attempt = 0; attempt < 3; attempt++)
            await FailsAsync(StatusCode.Unavailable, async () => await client.EchoAsync(new Note()));

        await using var server = new Kv.Grpc.GrpcServer(new Kv.Grpc.GrpcServerOptions());
        server.AddUnary("/kv.test.Notes/Echo", RawEcho.AnswerAsync);
        await server.StartAsync([IPEndPoint.Parse(address["http://".Length..])]);

        Assert.Equal(1, (await client.EchoAsync(new Note { Number = 1 })).Number);
    }

    [Fact]
    public async Task Calls_to_a_server_that_stops_are_unavailable()
    {
        await using NotesServer server = await NotesServer.StartAsync();
        using ClientChannel channel = server.Channel();
        var client = new Notes.NotesClient(channel);
        using AsyncUnaryCall<Note> unary = client.EchoAsync(new Note { Text = "wait" });
        await server.Arrived;
        using AsyncDuplexStreamingCall<Note, Note> call = client.Talk();
        await call.RequestStream.WriteAsync(new Note());
        Assert.True(await call.ResponseStream.MoveNext());

        await server.Server.StopAsync(TimeSpan.Zero);

        await FailsAsync(StatusCode.Unavailable, () => unary.ResponseAsync);
        await FailsAsync(StatusCode.Unavailable, () => call.ResponseStream.MoveNext());
        await FailsAsync(StatusCode.Unavailable, () => call.RequestStream.WriteAsync(new Note()));
    }

    [Fact]
    public async Task A_failed_handshake_is_unavailable()
    {
        await using NotesServer server = await NotesServer.StartAsync();
        using var channel = new ClientChannel($"https://127.0.0.1:{server.Port}");

        await FailsAsync(StatusCode.Unavailable, async () => await new Notes.NotesClient(channel).EchoAsync(new()));
    }

    [Fact]
    public async Task A_call_on_a_disposed_channel_is_cancelled()
    {
        var channel = new ClientChannel(Nowhere());
        channel.Dispose();

        await FailsAsync(StatusCode.Cancelled, async () => await new Notes.NotesClient(channel).EchoAsync(new()));
    }

    [Theory]
    [InlineData(401, StatusCode.Unauthenticated)]
    [InlineData(404, StatusCode.Unimplemented)]
    [InlineData(503, StatusCode.Unavailable)]
    [InlineData(500, StatusCode.Unknown)]
    [InlineData(200, StatusCode.Unknown)]
    public async Task A_non_gRPC_response_is_mapped_to_a_status(int http, StatusCode code)
    {
        await using var server = new Kv.Grpc.GrpcServer(new Kv.Grpc.GrpcServerOptions
        {
            PlainHttp = call => call.WriteAsync(http, "text/html", "<p>"),
        });
        await server.StartAsync([new IPEndPoint(IPAddress.Loopback, 0)]);
        using var handler = new ChangedContentType(new SocketsHttpHandler());
        using var channel = new ClientChannel(
            $"http://{server.EndPoints[0]}",
            new GrpcChannelOptions { HttpHandler = handler });

        RpcException thrown = await Assert.ThrowsAsync<RpcException>(async () =>
            await new Notes.NotesClient(channel).EchoAsync(new Note()));
        Assert.Equal(code, thrown.StatusCode);
    }

    [Fact]
    public async Task A_connect_timeout_is_reported_as_unavailable()
    {
        using var handler = new SocketsHttpHandler
        {
            ConnectTimeout = TimeSpan.FromMilliseconds(10),
            ConnectCallback =
                (_, cancellationToken) => new(new TaskCompletionSource<Stream>().Task.WaitAsync(cancellationToken)),
        };
        using var channel =
            new ClientChannel("http://127.0.0.1:1", new GrpcChannelOptions { HttpHandler = handler });

        RpcException thrown = await Assert.ThrowsAsync<RpcException>(async () =>
            await new Notes.NotesClient(channel).EchoAsync(new Note()));
        Assert.Equal(StatusCode.Unavailable, thrown.StatusCode);
    }

    /// <summary>A stream that ends without a gRPC status must not count as a success.</summary>
    [Fact]
    public async Task A_response_without_a_status_fails_the_call()
    {
        await using var server = new Kv.Grpc.GrpcServer(new Kv.Grpc.GrpcServerOptions
        {
            PlainHttp = call => call.WriteAsync(200, "application/grpc", "\0\0\0\0\0"),
        });
        await server.StartAsync([new IPEndPoint(IPAddress.Loopback, 0)]);
        using var handler = new ChangedContentType(new SocketsHttpHandler());
        using var channel = new ClientChannel(
            $"http://{server.EndPoints[0]}",
            new GrpcChannelOptions { HttpHandler = handler });
        var client = new Notes.NotesClient(channel);

        RpcException thrown = await Assert.ThrowsAsync<RpcException>(async () => await client.EchoAsync(new Note()));
        Assert.Equal(StatusCode.Internal, thrown.StatusCode);
        Assert.Equal("server closed the stream without sending trailers", thrown.Status.Detail);
        Assert.True(ClusterClient.IsDown(thrown.Status));

        using AsyncServerStreamingCall<Note> call = client.Count(new Note());
        Assert.True(await call.ResponseStream.MoveNext());
        thrown = await Assert.ThrowsAsync<RpcException>(() => call.ResponseStream.MoveNext());
        Assert.Equal(StatusCode.Internal, thrown.StatusCode);
    }

    private static async Task FailsAsync(StatusCode code, Func<Task> call) =>
        Assert.Equal(code, (await Assert.ThrowsAsync<RpcException>(call)).StatusCode);

    /// <summary>Returns an address with no listener.</summary>
    private static string Nowhere() => $"http://127.0.0.1:{TestPorts.Next(IPAddress.Loopback)}";

    /// <summary>Removes the gRPC content type, so that the server treats calls as plain HTTP requests.</summary>
    private sealed class ChangedContentType(HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken)
        {
            request.Content = new ByteArrayContent([]);
            return base.SendAsync(request, cancellationToken);
        }
    }
}
