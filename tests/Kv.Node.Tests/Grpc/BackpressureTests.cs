using System.Buffers;
using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Kv.Grpc;
using Kv.Testing;

namespace Kv.Node.Tests.Grpc;

/// <summary>Tests that a busy server pauses reading requests.</summary>
public sealed class BackpressureTests
{
    private const string Write = "/kv.test.Raw/Write";
    private const string Finish = "/kv.test.Raw/Finish";
    private const int Many = 1000;

    private readonly TaskCompletionSource _mayEnd = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ManualTime _time = new();
    private volatile bool _isNeeded = true;
    private int _begun;

    [Fact]
    public async Task A_connection_with_many_calls_is_throttled_without_delaying_others()
    {
        await using GrpcServer server = await StartAsync();
        using Socket flood = Open(server);
        Call(flood, Write, Many);
        await Eventually.HoldsAsync(() => Volatile.Read(ref _begun) >= Backpressure.CallsFree, "the first have begun");
        long read = await Eventually.SettlesAsync(() => Volatile.Read(ref _begun));
        Assert.InRange(read, Backpressure.CallsFree, Many / 2);

        using Socket other = Open(server);
        Call(other, Finish, 1);
        new StreamEndReader(other).Await(1);
        new StreamEndReader(flood).Await(Many);
        Assert.Equal(Many, _begun);
    }

    /// <summary>The server must keep reading slowly, because a later request may be needed to finish the earlier calls.
    /// </summary>
    [Fact]
    public async Task A_throttled_connection_still_reads_the_request_that_unblocks_its_calls()
    {
        await using GrpcServer server = await StartAsync();
        using Socket flood = Open(server);
        Call(flood, [.. Enumerable.Repeat(Write, 3 * Backpressure.CallsFree), Finish]);
        await _time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => _mayEnd.Task.IsCompleted, "the last is read");
        new StreamEndReader(flood).Await((3 * Backpressure.CallsFree) + 1);
    }

    [Fact]
    public async Task All_requests_are_read_when_backpressure_is_not_needed()
    {
        _isNeeded = false;
        await using GrpcServer server = await StartAsync();
        using Socket flood = Open(server);
        Call(flood, Write, Many);
        await Eventually.HoldsAsync(() => Volatile.Read(ref _begun) == Many, "all have begun");
    }

    private static Socket Open(GrpcServer server)
    {
        Socket socket = RawHttp2.Connect(server.EndPoints[0]);
        socket.Send(RawHttp2.Opening());
        return socket;
    }

    private static void Call(Socket socket, string path, int count) =>
        Call(socket, [.. Enumerable.Repeat(path, count)]);

    private static void Call(Socket socket, string[] paths)
    {
        IEnumerable<byte[]> calls = paths.Select((path, number) => (byte[])
        [
            .. RawHttp2.Call((2 * number) + 1, path),
            .. RawHttp2.Message((2 * number) + 1, [1]),
        ]);
        socket.Send([.. calls.SelectMany(call => call)]);
    }

    private async Task<GrpcServer> StartAsync()
    {
        var server = new GrpcServer(new GrpcServerOptions
        {
            Time = _time,
            FirstBytesTimeout = Eventually.Never,
            ResponseStallTimeout = Eventually.Never,
            Backpressure = new Backpressure(method => method.Path == Write, () => _isNeeded),
        });
        server.AddUnary(Write, WriteAsync);
        server.AddUnary(Finish, FinishAsync);
        await server.StartAsync([new IPEndPoint(IPAddress.Loopback, 0)]);
        return server;
    }

    private async ValueTask<Status> WriteAsync(ReadOnlySequence<byte> request, GrpcCall call, MessageWriter reply)
    {
        Interlocked.Increment(ref _begun);
        await _mayEnd.Task;
        return Status.DefaultSuccess;
    }

    private ValueTask<Status> FinishAsync(ReadOnlySequence<byte> request, GrpcCall call, MessageWriter reply)
    {
        _mayEnd.TrySetResult();
        return ValueTask.FromResult(Status.DefaultSuccess);
    }
}
