using System.Net;
using System.Net.Sockets;
using System.Text;
using Grpc.Core;
using Kv.Client;
using Kv.Grpc;
using Kv.Node.Tests.Grpc.Proto;
using Kv.Testing;
using Microsoft.AspNetCore.Connections;

namespace Kv.Node.Tests.Grpc;

/// <summary>Tests protocol detection, connection limits and connection shutdown.</summary>
public sealed class ServerTests
{
    private static readonly TimeSpan WaitTimeout = Eventually.Deadline;

    private readonly ManualTime _time = new();

    [Theory]
    [InlineData("1.1")]
    [InlineData("2.0")]
    public async Task Plain_HTTP_is_served_on_the_same_port(string version)
    {
        await using NotesServer server = await NotesServer.StartAsync(new() { PlainHttp = AnswerAsync });
        using HttpClient http = new();
        var request = new HttpRequestMessage(HttpMethod.Post, server.Address + "/some%20path?a=1&b=x%20y&a=2")
        {
            Version = Version.Parse(version),
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new StringContent("a body"),
        };
        using HttpResponseMessage response = await http.SendAsync(request);

        Assert.Equal(HttpStatusCode.Accepted, response.StatusCode);
        Assert.Equal("text/plain", response.Content.Headers.ContentType!.MediaType);
        Assert.NotNull(response.Headers.Date);
        Assert.Equal($"POST /some path a=1,2 b=x y (6) {version == "2.0"}", await response.Content.ReadAsStringAsync());

        static async ValueTask AnswerAsync(PlainHttpCall call)
        {
            byte[]? body = await call.ReadBodyAsync(maxBytes: 100);
            string query = $"a={call.Query("a")} b={call.Query("b")}";
            await call.WriteAsync(
                (int)HttpStatusCode.Accepted,
                "text/plain",
                $"{call.Method} {call.Path} {query} ({body!.Length}) {call.IsHttp2}");
        }
    }

    [Theory]
    [InlineData(2, true, true)]
    [InlineData(2, false, true)]
    [InlineData(1_000_000, true, false)]
    public async Task A_refusal_waits_briefly_for_the_rest_of_a_small_body(int bytes, bool arrives, bool waits)
    {
        var never = new TaskCompletionSource();
        var isWaiting = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using NotesServer server = await NotesServer.StartAsync(new() { PlainHttp = RefuseAsync, Time = _time });
        using HttpClient http = new();
        using var request = new HttpRequestMessage(HttpMethod.Post, server.Address)
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new LateContent(bytes, arrives ? isWaiting.Task : never.Task),
        };

        using HttpResponseMessage response = await http.SendAsync(request).WaitAsync(WaitTimeout);

        Assert.Equal(waits, await isWaiting.Task);
        Assert.Equal("the cause", await response.Content.ReadAsStringAsync());

        async ValueTask RefuseAsync(PlainHttpCall call)
        {
            Task skipping = call.SkipSmallBodyAsync().AsTask();
            isWaiting.SetResult(!skipping.IsCompleted);
            if (!arrives)
                _time.Advance(TimeSpan.FromSeconds(1));
            await skipping;
            await call.WriteAsync((int)HttpStatusCode.BadRequest, "text/plain", "the cause");
        }
    }

    [Fact]
    public async Task A_plain_HTTP_response_can_stream_and_an_exception_aborts_it()
    {
        var seen = new TaskCompletionSource();
        await using NotesServer server = await NotesServer.StartAsync(new() { PlainHttp = AnswerAsync });
        using HttpClient http = new();
        using HttpResponseMessage response = await http.GetAsync(
            server.Address + "/stream",
            HttpCompletionOption.ResponseHeadersRead);
        using Stream body = await response.Content.ReadAsStreamAsync();
        byte[] first = new byte[4];
        await body.ReadExactlyAsync(first);

        Assert.Equal("one\n"u8.ToArray(), first);
        seen.SetResult();
        await Assert.ThrowsAnyAsync<IOException>(() => body.ReadExactlyAsync(first).AsTask());
        Assert.Equal(HttpStatusCode.InternalServerError, (await http.GetAsync(server.Address + "/fault")).StatusCode);

        async ValueTask AnswerAsync(PlainHttpCall call)
        {
            if (call.Path == "/stream")
            {
                await call.ResponseBody.WriteAsync("one\n"u8.ToArray());
                await seen.Task;
            }

            throw new InvalidOperationException("on purpose");
        }
    }

    [Fact]
    public async Task A_server_without_a_plain_HTTP_handler_returns_404()
    {
        await using NotesServer server = await NotesServer.StartAsync();
        using HttpClient http = new();

        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync(server.Address + "/health")).StatusCode);
    }

    [Fact]
    public async Task A_timeout_inside_a_plain_handler_is_a_fault_and_not_a_client_that_left()
    {
        await using NotesServer server = await NotesServer.StartAsync(
            new() { PlainHttp = _ => throw new TaskCanceledException() });
        using HttpClient http = new();

        Assert.Equal(HttpStatusCode.InternalServerError, (await http.GetAsync(server.Address)).StatusCode);
        Assert.IsType<TaskCanceledException>(Assert.Single(server.Faults));
    }

    [Fact]
    public async Task An_aborted_connection_is_no_fault_of_a_plain_handler_also_under_TLS()
    {
        await using NotesServer server = await NotesServer.StartAsync(
            new() { PlainHttp = _ => throw new IOException("The read failed.", new ConnectionAbortedException()) });
        using HttpClient http = new();

        await Assert.ThrowsAsync<HttpRequestException>(() => http.GetAsync(server.Address));
        Assert.Empty(server.Faults);
    }

    [Fact]
    public async Task The_protocol_is_detected_when_bytes_arrive_one_at_a_time()
    {
        await using NotesServer server = await NotesServer.StartAsync(new GrpcServerOptions
        {
            PlainHttp = call => call.WriteAsync(200, "text/plain", call.Protocol),
        });
        using var client = new TcpClient { NoDelay = true };
        await client.ConnectAsync(IPAddress.Loopback, server.Port);
        NetworkStream stream = client.GetStream();
        using var reader = new StreamReader(stream, Encoding.ASCII);
        string answer = "";
        try
        {
            foreach (byte each in "PRINT / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"u8.ToArray())
                await stream.WriteAsync(new[] { each });
            answer = await reader.ReadToEndAsync();
        }
        catch (IOException)
        {
            // The server closed the connection before the request was fully sent.
        }

        // A connection that starts with "PRI" is treated as HTTP/2, even if the rest is not the preface.
        Assert.DoesNotContain("HTTP/1.1 200", answer, StringComparison.Ordinal);

        using var other = new TcpClient { NoDelay = true };
        await other.ConnectAsync(IPAddress.Loopback, server.Port);
        foreach (byte each in "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"u8.ToArray())
            await other.GetStream().WriteAsync(new[] { each });
        using var second = new StreamReader(other.GetStream(), Encoding.ASCII);
        Assert.StartsWith("HTTP/1.1 200 OK", await second.ReadToEndAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_connection_that_never_says_anything_is_dropped()
    {
        var options = new GrpcServerOptions { Time = _time, FirstBytesTimeout = TimeSpan.FromSeconds(7) };
        await using NotesServer server = await NotesServer.StartAsync(options);
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, server.Port);

        _time.Advance(await _time.WaitForTimerAsync(options.FirstBytesTimeout, TimeSpan.FromSeconds(8)));

        await DropsAsync(client);
    }

    [Fact]
    public async Task A_thousand_connections_opened_and_dropped_leave_nothing_behind()
    {
        await using NotesServer server = await NotesServer.StartAsync(new() { Time = _time });
        byte[][] openings =
        [
            [],
            "P"u8.ToArray(),
            "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8.ToArray(),
            "GET / HTTP/1.1\r\nHost: "u8.ToArray(),
            [0x16, 0x03, 0x01, 0x02, 0x00, 0x01], // a TLS client on the plaintext port
        ];
        for (int number = 0; number < 1000; number++)
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(IPAddress.Loopback, server.Port);
            await socket.SendAsync(openings[number % openings.Length]);
            socket.LingerState = new LingerOption(enable: number % 2 == 0, seconds: 0); // half send RST
        }

        using ClientChannel channel = server.Channel();
        Assert.Equal(1, (await new Notes.NotesClient(channel).EchoAsync(new Note { Number = 1 })).Number);
        await server.Server.StopAsync(WaitTimeout).WaitAsync(WaitTimeout);
    }

    [Fact]
    public async Task Stop_drains_running_calls_and_rejects_new_ones()
    {
        await using NotesServer server = await NotesServer.StartAsync(new() { Time = _time });
        using ClientChannel channel = server.Channel();
        using AsyncDuplexStreamingCall<Note, Note> call = new Notes.NotesClient(channel).Talk();
        await call.RequestStream.WriteAsync(new Note { Number = 1 });
        Assert.True(await call.ResponseStream.MoveNext());

        Task stopped = server.Server.StopAsync(WaitTimeout);
        using ClientChannel late = server.Channel();
        RpcException refused = await Assert.ThrowsAsync<RpcException>(async () =>
            await new Notes.NotesClient(late).EchoAsync(new Note()));
        Assert.Equal(StatusCode.Unavailable, refused.StatusCode);

        await call.RequestStream.WriteAsync(new Note { Number = 2 });
        Assert.True(await call.ResponseStream.MoveNext());
        Assert.Equal(2, call.ResponseStream.Current.Number);
        Assert.False(stopped.IsCompleted);
        await call.RequestStream.CompleteAsync();
        Assert.False(await call.ResponseStream.MoveNext());
        await stopped.WaitAsync(WaitTimeout);
    }

    [Fact]
    public async Task Stop_waits_no_longer_than_the_grace_period()
    {
        await using NotesServer server = await NotesServer.StartAsync(new() { Time = _time });
        using ClientChannel channel = server.Channel();
        AsyncUnaryCall<Note> call = new Notes.NotesClient(channel).EchoAsync(new Note { Text = "wait" });
        await server.Arrived.WaitAsync(WaitTimeout);

        Task stopped = server.Server.StopAsync(TimeSpan.FromSeconds(5));
        _time.Advance(TimeSpan.FromSeconds(5));

        await stopped.WaitAsync(WaitTimeout);
        await server.Cancelled.WaitAsync(WaitTimeout);
        await Assert.ThrowsAsync<RpcException>(async () => await call);
    }

    [Fact]
    public async Task An_idle_connection_stays_open()
    {
        await using NotesServer server = await NotesServer.StartAsync(new() { Time = _time });
        using Socket client = RawHttp2.Connect(server.Port);
        client.Send(RawHttp2.Opening());
        Assert.Equal(
            [RawHttp2.Settings, RawHttp2.Settings, RawHttp2.WindowUpdate],
            RawFrame.Drain(client).Select(frame => frame.Type).Order());

        _time.Advance(TimeSpan.FromHours(1));

        Assert.Empty(RawFrame.Drain(client));
    }

    [Fact]
    public async Task A_port_in_use_is_reported()
    {
        await using NotesServer server = await NotesServer.StartAsync();
        await using var second = new GrpcServer(new GrpcServerOptions());

        IOException refused = await Assert.ThrowsAsync<IOException>(() =>
            second.StartAsync([new IPEndPoint(IPAddress.Loopback, server.Port)]));
        Assert.Equal($"listen 127.0.0.1:{server.Port}: bind: Address already in use", refused.Message);
    }

    [Fact]
    public void A_duplicate_method_throws_but_a_raw_handler_may_override()
    {
        var server = new GrpcServer(new GrpcServerOptions());
        server.AddUnary("/kv.test.Notes/Echo", RawEcho.AnswerAsync);
        server.Add(Notes.BindService(new UnimplementedNotes()));

        Assert.Equal(4, server.Methods.Count);
        Assert.Throws<ArgumentException>(() => server.Add(Notes.BindService(new UnimplementedNotes())));
        Assert.Throws<ArgumentException>(() => server.AddUnary("Echo", RawEcho.AnswerAsync));
    }

    private static async Task DropsAsync(TcpClient client)
    {
        byte[] buffer = new byte[1];
        try
        {
            Assert.Equal(0, await client.GetStream().ReadAsync(buffer).AsTask().WaitAsync(WaitTimeout));
        }
        catch (IOException)
        {
            // A reset also counts as closed.
        }
    }

    /// <summary>A body that follows its request's headers only once a task has completed.</summary>
    private sealed class LateContent(int bytes, Task awaited) : HttpContent
    {
        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            await stream.FlushAsync();
            await awaited;
            await stream.WriteAsync(new byte[bytes]);
        }

        protected override bool TryComputeLength(out long length)
        {
            length = bytes;
            return true;
        }
    }
}
