using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Kv.Grpc;
using Kv.Memory;
using Kv.Testing;

namespace Kv.Node.Tests.Grpc;

/// <summary>Tests the limits on the number and the memory of a port's connections.</summary>
public sealed class ConnectionQuotaTests
{
    private const string Path = "/kv.test.Raw/Large";
    private const int ReplyBytes = 50_000;

    private static readonly TimeSpan WaitTimeout = Eventually.Deadline;

    private int _answered;

    [Fact]
    public async Task A_full_port_answers_probes_and_rejects_calls_until_it_has_room()
    {
        var quota = new ConnectionQuota(countMax: 1) { Spare = new ConnectionQuota(countMax: 4) };
        await using GrpcServer server = await StartAsync(quota);
        using Socket silent = RawHttp2.Connect(server.EndPoints[0]);
        await UntilAsync(() => quota.Count == 1);
        using HttpClient http = new();
        string url = $"http://{server.EndPoints[0]}";

        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync(url)).StatusCode);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await http.PostAsync(url, content: null)).StatusCode);
        Status refused = Wire.Status(await http.SendAsync(Wire.Request(url + Path, Wire.Frame([]))));
        Assert.Equal(new Status(StatusCode.Unavailable, "etcdserver: too many connections"), refused);
        Assert.Equal(2, quota.Refused(ConnectionLimit.Connections));

        silent.Close();
        await UntilAsync(() => quota.Count == 0);
        Assert.Equal(
            StatusCode.OK, Wire.Status(await http.SendAsync(Wire.Request(url + Path, Wire.Frame([])))).StatusCode);
        Assert.Equal(1, quota.Count);
    }

    [Fact]
    public async Task A_newcomer_replaces_the_idlest_connection_and_not_a_busy_one()
    {
        var quota = new ConnectionQuota(countMax: 2);
        TaskCompletionSource arrived = new(), released = new();
        await using GrpcServer server = await StartAsync(quota, new GrpcServerOptions
        {
            PlainHttp = async _ =>
            {
                arrived.SetResult();
                await released.Task;
            },
        });
        using HttpClient http = new();
        Task<HttpResponseMessage> busy = http.GetAsync($"http://{server.EndPoints[0]}");
        await arrived.Task.WaitAsync(WaitTimeout);

        using Socket idle = RawHttp2.Connect(server.EndPoints[0]);
        using Socket newcomer = Open(server, windowBytes: 1 << 20);
        newcomer.Send(Calls(1));
        new StreamEndReader(newcomer).Await(1);

        Assert.Throws<SocketException>(() => idle.Receive(new byte[1]));
        Assert.Equal((2, 1), (quota.Count, quota.Refused(ConnectionLimit.Connections)));
        released.SetResult();
        Assert.Equal(HttpStatusCode.OK, (await busy).StatusCode);
    }

    [Fact]
    public async Task A_client_that_reads_late_costs_few_buffers_and_gets_every_response()
    {
        const int Count = 1000;
        var quota = new ConnectionQuota(memory: new MemoryBudget(64 << 20));
        await using GrpcServer server = await StartAsync(quota);
        using Socket client = Open(server, windowBytes: 0);
        client.Send(Calls(Count));
        await UntilAsync(() => Volatile.Read(ref _answered) == Count);
        Assert.InRange(quota.Memory.Responses.Bytes, 1, 5 << 20);

        // No other client lacks memory.
        for (int check = 0; check < 3 * ConnectionQuota.StallChecks; check++)
            quota.CloseStalled();

        client.Send([
            .. RawHttp2.Frame(RawHttp2.Settings, 0, 0, [0, RawHttp2.InitialWindowSize, 0, 1, 0, 0]),
            .. RawHttp2.Frame(RawHttp2.WindowUpdate, 0, 0, [16, 0, 0, 0]),
        ]);
        new StreamEndReader(client).Await(Count);
        await UntilAsync(() => quota.Memory.Bytes < 768 * 1024); // only the idle stream objects remain
    }

    [Fact]
    public async Task A_connection_with_too_many_streams_has_its_calls_rejected_and_stays_open()
    {
        var budget = new CallBudget(new MemoryBudget(6 << 20), new Status(StatusCode.ResourceExhausted, "full"));
        var quota = new ConnectionQuota(memory: budget.Memory);
        await using GrpcServer server = await StartAsync(quota, new GrpcServerOptions { Budget = budget });
        using Socket greedy = Open(server, windowBytes: 0);
        greedy.Send(Calls(1000));
        new StreamEndReader(greedy).Await(500);

        Assert.InRange(quota.Memory.Streams.Bytes, 0, 3 << 20);
        int before = Volatile.Read(ref _answered);
        await UntilAsync(() =>
        {
            using Socket next = Open(server, windowBytes: 1 << 20);
            next.Send(Calls(1));
            new StreamEndReader(next).Await(1);
            return Volatile.Read(ref _answered) > before;
        });
        Assert.Equal(0, quota.Refused(ConnectionLimit.Memory));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1 << 30)]
    public async Task Only_the_stalled_client_loses_its_connection_when_memory_is_short(int windowBytes)
    {
        var quota = new ConnectionQuota(memory: new MemoryBudget(64 << 20));

        // Only responses lack memory. Without room for its streams, a connection is read just once a second.
        quota.Memory.Streams.BytesMax = MemoryBudget.Unlimited;
        await using GrpcServer server = await StartAsync(quota);
        using Socket stalled = Open(server, windowBytes), slow = Open(server, windowBytes: 1 << 30);
        stalled.Send(Calls(1000));
        await UntilAsync(() => Volatile.Read(ref _answered) == 1000);
        slow.Send(Calls(3000));
        await UntilAsync(() => Volatile.Read(ref _answered) == 4000);

        var ends = new StreamEndReader(slow);
        await UntilAsync(() =>
        {
            quota.Memory.Responses.OnRefused();
            quota.CloseStalled();
            ends.Await(20);
            return quota.Refused(ConnectionLimit.Memory) > 0;
        });
        await UntilAsync(() => quota.Count == 1);
        ends.Await(500);
        Assert.Equal(1, quota.Refused(ConnectionLimit.Memory));
    }

    [Fact]
    public async Task A_client_keeps_its_connection_while_the_member_itself_is_slow()
    {
        var quota = new ConnectionQuota(memory: new MemoryBudget(64 << 20));
        using var disk = new ManualResetEventSlim();
        var source = new SlowSource(disk);
        await using GrpcServer server = await StartAsync(quota, answer: async (request, call, reply) =>
        {
            if (request.IsEmpty)
                return await AnswerAsync(request, call, reply);
            call.BeginMessage(ReplyBytes);
            await call.WriteAsync(source, ReplyBytes, isPinning: true);
            return Status.DefaultSuccess;
        });
        using Socket client = Open(server, windowBytes: 0);
        client.Send([.. Calls(2), .. RawHttp2.Call(5, Path), .. RawHttp2.Message(5, [1])]);
        await UntilAsync(() => Volatile.Read(ref _answered) == 2);
        RawFrame.Drain(client);
        quota.CloseStalled();
        RawFrame.Drain(client);
        client.Send(RawHttp2.Frame(RawHttp2.WindowUpdate, 0, 5, [0, 16, 0, 0]));
        await UntilAsync(() => source.IsAsked);
        client.Send([
            .. RawHttp2.Frame(RawHttp2.Settings, 0, 0, [0, RawHttp2.InitialWindowSize, 0, 1, 0, 0]),
            .. RawHttp2.Frame(RawHttp2.WindowUpdate, 0, 0, [16, 0, 0, 0]),
        ]);

        for (int check = 0; check < 3 * ConnectionQuota.StallChecks; check++)
        {
            quota.Memory.Responses.OnRefused();
            quota.CloseStalled();
        }

        disk.Set();
        Assert.Equal(0, quota.Refused(ConnectionLimit.Memory));
        new StreamEndReader(client).Await(3);
    }

    [Fact]
    public async Task A_long_response_does_not_hold_up_a_later_one()
    {
        await using GrpcServer server = await StartAsync(new ConnectionQuota(), answer: (_, call, reply) =>
            SendAsync(call, reply, Interlocked.Increment(ref _answered) == 1 ? int.MaxValue : ReplyBytes * 10));
        using Socket client = Open(server, windowBytes: 1 << 30);
        client.Send(Calls(1));
        await UntilAsync(() => Volatile.Read(ref _answered) == 1);
        client.Send([.. RawHttp2.Call(3, Path), .. RawHttp2.Message(3, [])]);

        // The window ends before the first response does.
        new StreamEndReader(client).Await(1);
    }

    [Fact]
    public async Task Small_responses_that_fill_the_window_do_not_hold_up_a_long_one()
    {
        const int Count = 60;
        await using GrpcServer server = await StartAsync(new ConnectionQuota(), answer: (request, call, reply) =>
        {
            Interlocked.Increment(ref _answered);
            return SendAsync(call, reply, request.IsEmpty ? ReplyBytes : 4 * ReplyBytes);
        });
        using Socket client = Open(server, windowBytes: 0);
        client.Send([.. RawHttp2.Call(1, Path), .. RawHttp2.Message(1, [1])]);
        for (int stream = 3; stream <= (2 * Count) + 1; stream += 2)
            client.Send([.. RawHttp2.Call(stream, Path), .. RawHttp2.Message(stream, [])]);
        await UntilAsync(() => Volatile.Read(ref _answered) == Count + 1);

        // The connection's window ends after a third of all bytes.
        client.Send([
            .. RawHttp2.Frame(RawHttp2.WindowUpdate, 0, 0, [0, 16, 0, 0]),
            .. RawHttp2.Frame(RawHttp2.Settings, 0, 0, [0, RawHttp2.InitialWindowSize, 0, 16, 0, 0]),
        ]);
        using var frames = new NetworkStream(client);
        byte[] head = new byte[RawHttp2.FrameHeaderBytes];
        for (int received = 0; received < 4 * ReplyBytes;)
        {
            await frames.ReadExactlyAsync(head).AsTask().WaitAsync(WaitTimeout);
            int length = BinaryPrimitives.ReadInt32BigEndian(head) >>> 8;
            await frames.ReadExactlyAsync(new byte[length]);
            received += head is [_, _, _, RawHttp2.Data, _, 0, 0, 0, 1] ? length : 0;
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_unary_call_is_reset_if_its_client_stops_sending_or_reading(bool isRequestWhole)
    {
        var time = new ManualTime();
        var options = new GrpcServerOptions { Time = time };
        await using GrpcServer server = await StartAsync(new ConnectionQuota(), options);
        using Socket client = Open(server, windowBytes: 0);
        client.Send(isRequestWhole ? Calls(1) : RawHttp2.Call(1, Path));
        RawFrame.Drain(client);

        await time.AdvanceUntilAsync(
            options.ResponseStallTimeout / 2,
            () => RawFrame.Drain(client).Exists(frame => frame.Type == RawHttp2.Reset),
            "the stream is reset");
        Assert.True(time.Elapsed >= options.ResponseStallTimeout);
    }

    [Fact]
    public async Task A_client_that_does_not_read_its_socket_loses_the_connection()
    {
        var quota = new ConnectionQuota();
        var time = new ManualTime();
        var options = new GrpcServerOptions { Time = time };
        await using GrpcServer server = await StartAsync(quota, options);
        using Socket client = Open(server, windowBytes: 1 << 30);
        client.Send(Calls(1000));
        await UntilAsync(() => Volatile.Read(ref _answered) == 1000);

        await time.AdvanceUntilAsync(
            options.ResponseStallTimeout / 2,
            () => quota.Refused(ConnectionLimit.Stalled) == 1 && quota is { Count: 0, Memory.Bytes: 0 },
            "the connection is closed");
    }

    [Fact]
    public async Task Calls_that_outlive_their_connection_count_until_they_end_and_do_not_keep_each_other()
    {
        const int Count = 200;
        var quota = new ConnectionQuota();
        TaskCompletionSource released = new(), lastReleased = new();
        var calls = new ConcurrentQueue<WeakReference>();
        await using GrpcServer server = await StartAsync(quota, answer: async (_, call, _) =>
        {
            calls.Enqueue(new WeakReference(call));
            await (Interlocked.Increment(ref _answered) == Count ? lastReleased : released).Task;
            return Status.DefaultSuccess;
        });
        using (Socket client = Open(server, windowBytes: 1 << 20))
        {
            client.Send(Calls(Count));
            await UntilAsync(() => Volatile.Read(ref _answered) == Count);
        }

        await UntilAsync(() => quota.Count == 0);
        Assert.InRange(quota.Memory.Streams.Bytes, Count * 4000, long.MaxValue);

        released.SetResult();
        await UntilAsync(() => quota.Memory.Streams.Bytes < 8000);
        await UntilAsync(() =>
        {
            GC.Collect();
            return calls.Count(call => call.IsAlive) < Count / 10;
        });
        lastReleased.SetResult();
    }

    [Fact]
    public async Task Input_waits_in_the_socket_while_calls_wait_for_a_thread()
    {
        const int Count = 5000;
        var quota = new ConnectionQuota();
        long peak = 0;
        await using GrpcServer server = await StartAsync(quota, answer: (_, _, _) =>
        {
            // Ten calls fill a time slice, and one read brings in fifty.
            long start = Stopwatch.GetTimestamp();
            while (Stopwatch.GetElapsedTime(start).TotalMilliseconds < 0.5 && Volatile.Read(ref _answered) < Count / 5)
                Thread.SpinWait(10);
            Volatile.Write(ref peak, Math.Max(Volatile.Read(ref peak), quota.Memory.Streams.Bytes));
            Interlocked.Increment(ref _answered);
            return ValueTask.FromResult(Status.DefaultSuccess);
        });
        using Socket client = Open(server, windowBytes: 1 << 30);
        Task sending = client.SendAsync(Calls(Count));
        new StreamEndReader(client).Await(Count);
        await sending;

        Assert.InRange(peak, 1, 6 << 20);
    }

    private static Socket Open(GrpcServer server, int windowBytes)
    {
        Socket socket = RawHttp2.Connect(server.EndPoints[0]);
        socket.Send(windowBytes > 0
            ? RawHttp2.Opening(windowBytes)
            : [
                .. RawHttp2.Preface,
                .. RawHttp2.Frame(RawHttp2.Settings, 0, 0, [0, RawHttp2.InitialWindowSize, 0, 0, 0, 0]),
            ]);
        return socket;
    }

    private static byte[] Calls(int count) =>
    [
        .. Enumerable.Range(0, count).Select(call => (2 * call) + 1)
            .SelectMany(stream => RawHttp2.Call(stream, Path).Concat(RawHttp2.Message(stream, []))),
    ];

    private static async Task UntilAsync(Func<bool> condition)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        using var timeout = new CancellationTokenSource(WaitTimeout);
        while (!condition())
            await timer.WaitForNextTickAsync(timeout.Token);
    }

    private static async ValueTask<Status> SendAsync(GrpcCall call, MessageWriter reply, int bytes)
    {
        if (reply.MayCopy(bytes))
        {
            new Zeros().WriteTo(reply, bytes);
            return Status.DefaultSuccess;
        }

        call.BeginMessage(bytes);
        await call.WriteAsync(new Zeros(), bytes, isPinning: true);
        return Status.DefaultSuccess;
    }

    private ValueTask<Status> AnswerAsync(ReadOnlySequence<byte> request, GrpcCall call, MessageWriter reply)
    {
        Interlocked.Increment(ref _answered);
        return SendAsync(call, reply, ReplyBytes);
    }

    private async Task<GrpcServer> StartAsync(
        ConnectionQuota quota, GrpcServerOptions? options = null, RawUnaryMethod? answer = null)
    {
        var server = new GrpcServer(options ?? new()
        {
            FirstBytesTimeout = Eventually.Never,
            ResponseStallTimeout = Eventually.Never,
            PlainHttp = call => call.WriteAsync(200, "text/plain", "ok"),
        });
        server.AddUnary(Path, answer ?? AnswerAsync);
        await server.StartAsync([new GrpcEndPoint(new IPEndPoint(IPAddress.Loopback, 0)) { Quota = quota }]);
        return server;
    }

    private sealed class SlowSource(ManualResetEventSlim disk) : IByteSource
    {
        private volatile bool _isAsked;

        public bool IsAsked => _isAsked;

        public int CopyTo(Span<byte> destination)
        {
            _isAsked = true;
            disk.Wait(WaitTimeout);
            return new Zeros().CopyTo(destination);
        }
    }

    private sealed class Zeros : IByteSource
    {
        public int CopyTo(Span<byte> destination)
        {
            destination.Clear();
            return destination.Length;
        }
    }
}
