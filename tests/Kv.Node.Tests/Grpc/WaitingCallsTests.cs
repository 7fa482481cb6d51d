using System.Buffers;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Kv.Grpc;
using Kv.Testing;

namespace Kv.Node.Tests.Grpc;

/// <summary>Tests calls that are parked as a group and resumed together.</summary>
public sealed class WaitingCallsTests
{
    private const string Path = "/kv.test.Raw/Wait";
    private const string Thing = "the thing";

    private readonly WaitingCalls _waiting = new(Thing);
    private readonly ConcurrentQueue<byte> _answered = new();
    private int _waited;
    private int _refused;

    [Fact]
    public async Task Suspended_calls_resume_with_their_own_requests()
    {
        const int Sockets = 3;
        const int CallsEach = 20;

        await using GrpcServer server = await StartAsync();
        Socket[] sockets = [.. Enumerable.Range(0, Sockets).Select(_ => Open(server))];
        for (int number = 0; number < Sockets * CallsEach; number++)
            Call(sockets[number % Sockets], stream: (2 * number) + 1, (byte)number);
        await Eventually.HoldsAsync(() => Volatile.Read(ref _waited) == Sockets * CallsEach, "all wait");
        Assert.Empty(_answered);

        _waiting.Resume();
        foreach (Socket socket in sockets)
        {
            new StreamEndReader(socket).Await(CallsEach);
            socket.Dispose();
        }

        Assert.Equal(Enumerable.Range(0, Sockets * CallsEach).Select(number => (byte)number), _answered.Order());
        Assert.Equal(0, _refused);
    }

    [Fact]
    public async Task A_call_that_arrives_after_resume_is_not_suspended()
    {
        await using GrpcServer server = await StartAsync();
        _waiting.Resume();
        using Socket socket = Open(server);
        Call(socket, stream: 1, 7);

        new StreamEndReader(socket).Await(1);
        Assert.Equal((0, 1), (_waited, _refused));
    }

    [Fact]
    public async Task A_cancelled_suspended_call_does_not_affect_others()
    {
        await using GrpcServer server = await StartAsync();
        using Socket other = Open(server);
        using (Socket gone = Open(server))
        {
            Call(gone, stream: 1, 1);
            Call(gone, stream: 3, 2);
            Call(other, stream: 1, 3);
            await Eventually.HoldsAsync(() => Volatile.Read(ref _waited) == 3, "all wait");
            gone.Send(RawHttp2.Frame(RawHttp2.Reset, 0, 1, [0, 0, 0, 8]));
        }

        _waiting.Resume();
        new StreamEndReader(other).Await(1);
    }

    /// <summary>A call that is already running asynchronously cannot be parked, so its handler must await instead.
    /// </summary>
    [Fact]
    public async Task An_awaited_call_cannot_be_suspended()
    {
        var held = new TaskCompletionSource();
        await using GrpcServer server = await StartAsync(new GrpcServerOptions { Hold = _ => held.Task });
        using Socket socket = Open(server);
        Call(socket, stream: 1, 1);
        held.SetResult();

        new StreamEndReader(socket).Await(1);
        Assert.Equal((0, 1), (_waited, _refused));
    }

    private static Socket Open(GrpcServer server)
    {
        Socket socket = RawHttp2.Connect(server.EndPoints[0]);
        socket.Send(RawHttp2.Opening());
        return socket;
    }

    // Uses one send, so that the whole request is available when the call starts.
    private static void Call(Socket socket, int stream, byte request) =>
        socket.Send([.. RawHttp2.Call(stream, Path), .. RawHttp2.Message(stream, [request])]);

    private async Task<GrpcServer> StartAsync(GrpcServerOptions? options = null)
    {
        var server = new GrpcServer(options ?? new GrpcServerOptions());
        server.AddUnary(Path, AnswerAsync);
        await server.StartAsync([new IPEndPoint(IPAddress.Loopback, 0)]);
        return server;
    }

    private ValueTask<Status> AnswerAsync(ReadOnlySequence<byte> request, GrpcCall call, MessageWriter reply)
    {
        if (call.WaitedFor is null)
        {
            if (_waiting.TryAdd(call))
            {
                Interlocked.Increment(ref _waited);
                return ValueTask.FromResult(WaitingCalls.Waits);
            }

            Interlocked.Increment(ref _refused);
        }
        else
        {
            Assert.Equal(Thing, call.WaitedFor);
        }

        _answered.Enqueue(request.FirstSpan[0]);
        reply.Write(request.ToArray());
        return ValueTask.FromResult(Status.DefaultSuccess);
    }
}
