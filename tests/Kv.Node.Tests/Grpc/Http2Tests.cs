using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Kv.Grpc;
using Kv.Grpc.Http2;
using Kv.Testing;
using Microsoft.AspNetCore.Connections;

namespace Kv.Node.Tests.Grpc;

/// <summary>Frame-level tests of the HTTP/2 server, including its handling of misbehaving clients.</summary>
public sealed class Http2Tests
{
    private const byte Continuation = 9;
    private const string BlockPath = "/kv.test.Raw/Block";

    /// <summary>The etcd 3.4 client sends authorities like these.</summary>
    [Theory]
    [InlineData("127.0.0.1:2379")]
    [InlineData("http://127.0.0.1:2379")]
    [InlineData("etcd-endpoints://0xc000/127.0.0.1:2379")]
    public async Task Any_authority_is_served(string authority)
    {
        string? host = null;
        await using GrpcServer server = await StartAsync((_, call, _) =>
        {
            host = call.Host;
            return ValueTask.FromResult(Status.DefaultSuccess);
        });
        using Socket socket = Open(server);
        byte[] call = RawHttp2.Request(
            1, (":method", "POST"), (":scheme", "http"), (":path", BlockPath), (":authority", authority),
            ("content-type", "application/grpc"), ("te", "trailers"));
        socket.Send([.. call, .. RawHttp2.Message(1, [])]);

        new StreamEndReader(socket).Await(1);
        Assert.Equal(authority, host);
    }

    [Fact]
    public async Task A_request_with_too_many_headers_gets_431()
    {
        await using NotesServer server = await NotesServer.StartAsync(new()
        {
            PlainHttp = call => call.WriteAsync(200, "text/plain", "fine"),
        });
        using HttpClient http = new() { DefaultRequestVersion = HttpVersion.Version20 };
        for (int number = 0; number < 90; number++)
            http.DefaultRequestHeaders.Add($"header{number}", "x");
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync(server.Address)).StatusCode);

        for (int number = 90; number < 110; number++)
            http.DefaultRequestHeaders.Add($"header{number}", "x");
        Assert.Equal(HttpStatusCode.RequestHeaderFieldsTooLarge, (await http.GetAsync(server.Address)).StatusCode);
    }

    /// <summary>RFC 9113, 8.1: after an early response, the server resets the stream so that the client stops sending.
    /// </summary>
    [Fact]
    public async Task A_response_before_the_request_ends_resets_the_stream()
    {
        await using NotesServer server = await NotesServer.StartAsync();
        using Socket socket = RawHttp2.Connect(server.Port);
        Greet(socket);
        socket.Send(RawHttp2.Call(1, "/kv.test.Notes/Missing"));

        List<RawFrame> frames = RawFrame.Read(socket, until: RawHttp2.Reset);
        Assert.Contains(frames, frame => frame.Type == RawHttp2.Headers && (frame.Flags & RawHttp2.EndStream) != 0);
        Assert.Equal([0, 0, 0, 0], frames[^1].Payload);
    }

    /// <summary>Otherwise cancelled calls would use up the connection's flow-control window and block it.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Cancelled_calls_return_their_flow_control_window(bool isWhole)
    {
        const int MessageBytes = 10_000;
        const int WindowAtFirst = 65_535; // RFC 9113, 6.9.2
        const int Window = 10 * MessageBytes;

        await using NotesServer server = await NotesServer.StartAsync(new() { ConnectionWindowBytes = Window });
        using Socket socket = RawHttp2.Connect(server.Port);
        Greet(socket);
        int allowed = WindowAtFirst;
        for (int stream = 1; stream < 100; stream += 2)
        {
            while (allowed < MessageBytes + 5)
            {
                RawFrame update = RawFrame.Read(socket, until: RawHttp2.WindowUpdate)[^1];
                allowed += BinaryPrimitives.ReadInt32BigEndian(update.Payload);
            }

            byte[] message = RawHttp2.Message(stream, new byte[MessageBytes], isWhole ? RawHttp2.EndStream : (byte)0);
            socket.Send(
            [
                .. RawHttp2.Call(stream, NotesServer.RawPath), .. message,
                .. RawHttp2.Frame(RawHttp2.Reset, 0, stream, [0, 0, 0, 8]),
            ]);
            allowed -= MessageBytes + 5;
            Assert.InRange(allowed, 0, Window);
        }
    }

    [Fact]
    public async Task A_call_that_blocks_its_thread_holds_up_no_other_of_its_connection()
    {
        using var release = new ManualResetEventSlim();
        await using GrpcServer server = await StartAsync((_, _, _) =>
        {
            Assert.True(release.Wait(Eventually.Deadline));
            return ValueTask.FromResult(Status.DefaultSuccess);
        });
        using Socket socket = Open(server);
        socket.Send(
        [
            .. RawHttp2.Call(1, BlockPath), .. RawHttp2.Message(1, []),
            .. RawHttp2.Call(3, NotesServer.RawPath), .. RawHttp2.Message(3, [1]),
        ]);
        var ends = new StreamEndReader(socket);
        ends.Await(1);
        socket.Send([.. RawHttp2.Call(5, NotesServer.RawPath), .. RawHttp2.Message(5, [1])]);
        ends.Await(1);

        release.Set();
        ends.Await(1);
    }

    [Fact]
    public async Task An_idle_client_is_pinged_and_dropped_unless_it_responds()
    {
        var time = new ManualTime();
        var delay = TimeSpan.FromSeconds(10);
        await using NotesServer server = await NotesServer.StartAsync(new()
        {
            Time = time,
            KeepAlivePingDelay = delay,
            KeepAlivePingTimeout = 2 * delay,
        });
        using Socket living = RawHttp2.Connect(server.Port);
        using Socket dead = RawHttp2.Connect(server.Port);
        Greet(living);
        Greet(dead);
        RawFrame.Drain(living);
        RawFrame.Drain(dead);

        time.Advance(delay);
        RawFrame.Read(dead, until: RawHttp2.Ping);
        for (int asked = 0; asked < 3; asked++)
        {
            byte[] question = RawFrame.Read(living, until: RawHttp2.Ping)[^1].Payload;
            living.Send(RawHttp2.Frame(RawHttp2.Ping, RawHttp2.Acknowledges, 0, question));
            RawFrame.Drain(living);
            time.Advance(delay);
        }

        MustEnd(dead);
        living.Send([.. RawHttp2.Call(1, NotesServer.RawPath), .. RawHttp2.Message(1, [1])]);
        new StreamEndReader(living).Await(1);
    }

    /// <summary>The first read fails synchronously, before the connection is fully set up.</summary>
    [Fact]
    public async Task A_connection_reset_before_it_starts_ends_cleanly()
    {
        Pipe input = new();
        await input.Writer.CompleteAsync(new ConnectionResetException("reset by peer"));
        var transport = new DuplexPipe(input.Reader, new Pipe().Writer);
        List<Exception> faults = [];
        var options = new GrpcServerOptions { Faulted = (_, fault) => faults.Add(fault) };
        var connection = new Http2Connection(
            new DefaultConnectionContext("1", transport, transport),
            new CallApplication(options, new MethodTable([])),
            options);

        connection.Start();
        await connection.Ended.WaitAsync(Eventually.Deadline);
        Assert.Empty(faults);
    }

    /// <summary>Without a limit, each of these frames would cost the server memory or work.</summary>
    [Theory]
    [InlineData(RawHttp2.Ping)]
    [InlineData(RawHttp2.Settings)]
    [InlineData(Continuation)]
    public async Task A_client_that_floods_its_connection_loses_it(byte type)
    {
        const int FramesMax = 2_000_000;
        const int AtOnce = 1000;

        var time = new ManualTime();
        await using NotesServer server = await NotesServer.StartAsync(new() { Time = time });
        using Socket socket = RawHttp2.Connect(server.Port);
        Greet(socket);
        if (type == Continuation)
            socket.Send(RawHttp2.Frame(RawHttp2.Headers, 0, 1, []));
        byte[] frame = RawHttp2.Frame(
            type, 0, type == Continuation ? 1 : 0, new byte[type == RawHttp2.Ping ? 8 : 0]);
        byte[] flood = [.. Enumerable.Repeat(frame, AtOnce).SelectMany(each => each)];
        var flooding = Task.Run(async () =>
        {
            for (int sent = 0; sent < FramesMax; sent += AtOnce)
                await socket.SendAsync(flood);
        });

        // A closing connection gives its client ten seconds to read the last frames.
        var linger = TimeSpan.FromSeconds(10);
        await Task.WhenAny(flooding, time.WaitForTimerAsync(linger, 2 * linger));
        time.Advance(linger);
        await Assert.ThrowsAsync<SocketException>(() => flooding.WaitAsync(Eventually.Deadline));

        using Socket other = RawHttp2.Connect(server.Port);
        Greet(other);
        other.Send([.. RawHttp2.Call(1, NotesServer.RawPath), .. RawHttp2.Message(1, [1])]);
        new StreamEndReader(other).Await(1);
    }

    private static async Task<GrpcServer> StartAsync(RawUnaryMethod method)
    {
        var server = new GrpcServer(new GrpcServerOptions());
        server.AddUnary(BlockPath, method);
        server.AddUnary(NotesServer.RawPath, RawEcho.AnswerAsync);
        await server.StartAsync([new IPEndPoint(IPAddress.Loopback, 0)]);
        return server;
    }

    private static Socket Open(GrpcServer server)
    {
        Socket socket = RawHttp2.Connect(server.EndPoints[0]);
        Greet(socket);
        return socket;
    }

    private static void Greet(Socket socket) =>
        socket.Send(RawHttp2.Opening());

    private static void MustEnd(Socket socket)
    {
        byte[] rest = new byte[1000];
        try
        {
            while (socket.Receive(rest) > 0)
            {
                // Skip frames that were sent before the connection closed.
            }
        }
        catch (SocketException reset) when (reset.SocketErrorCode == SocketError.ConnectionReset)
        {
            // A reset also counts as closed.
        }
    }
}
