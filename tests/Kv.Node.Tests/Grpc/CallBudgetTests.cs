using System.Buffers.Binary;
using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Grpc;
using Kv.Memory;
using Kv.Node.Tests.Grpc.Proto;
using Kv.Testing;

namespace Kv.Node.Tests.Grpc;

/// <summary>Tests the server's limits on concurrent calls and memory, and the rejection of calls that exceed them.
/// </summary>
public sealed class CallBudgetTests
{
    private const int LargeBytes = 50_000;
    private const int MuchBytes = 200_000; // more than is buffered for a stalled client
    private const string EchoPath = "/kv.test.Notes/Echo";

    private static readonly Status Full = new(StatusCode.ResourceExhausted, "too many requests");

    [Fact]
    public async Task A_call_over_the_limit_is_rejected_at_once_and_counted()
    {
        CallBudget budget = Budget(calls: 1);
        await using NotesServer server = await StartAsync(budget);
        using ClientChannel channel = server.Channel();
        var client = new Notes.NotesClient(channel);
        using var stop = new CancellationTokenSource();
        AsyncUnaryCall<Note> waiting = client.EchoAsync(new Note { Text = "wait" }, cancellationToken: stop.Token);
        await server.Arrived;

        RpcException refused = await Assert.ThrowsAsync<RpcException>(
            () => client.EchoAsync(new Note()).ResponseAsync);
        Assert.Equal(Full, refused.Status);
        Assert.Equal(1, budget.Refused(CallLimit.Calls));
        Assert.Equal(1, server.Method("Echo").Counts.Handled(StatusCode.ResourceExhausted));
        Assert.Equal(2, server.Method("Echo").Counts.Started);

        await stop.CancelAsync();
        await Assert.ThrowsAsync<RpcException>(() => waiting.ResponseAsync);
        await Eventually.HoldsAsync(() => budget.Calls == 0, "nothing is under way");
        await client.EchoAsync(new Note());
    }

    [Fact]
    public async Task Priority_methods_are_never_rejected()
    {
        CallBudget budget = Budget(calls: 0, bytes: 1);
        await using NotesServer server = await StartAsync(budget, method => method.Name == "Echo");
        using ClientChannel channel = server.Channel();
        var client = new Notes.NotesClient(channel);

        Assert.Equal(LargeBytes, (await client.EchoAsync(Large())).Payload.Length);
        AsyncServerStreamingCall<Note> count = client.Count(new Note { Number = 1 });
        await Assert.ThrowsAsync<RpcException>(() => count.ResponseStream.MoveNext());
        await MustBeEmptyAsync(budget);
    }

    [Fact]
    public async Task A_large_request_is_rejected_before_its_body_arrives()
    {
        CallBudget budget = Budget(bytes: LargeBytes);
        await using NotesServer server = await StartAsync(budget);
        using Socket first = Open(server);
        first.Send(RawHttp2.Call(1, NotesServer.RawPath));
        first.Send(Beginning(stream: 1, LargeBytes));
        await Eventually.HoldsAsync(() => budget.Bytes == LargeBytes, "what was announced is counted");

        using Socket second = Open(server);
        second.Send(RawHttp2.Call(1, NotesServer.RawPath));
        second.Send(Beginning(stream: 1, LargeBytes));
        new StreamEndReader(second).Await(1);
        Assert.Equal(1, budget.Refused(CallLimit.Bytes));

        first.Dispose();
        await MustBeEmptyAsync(budget);
    }

    [Fact]
    public async Task Slow_uploads_leave_bytes_and_calls_for_a_fast_client()
    {
        const int Uploads = 8;
        var budget = new CallBudget(new MemoryBudget(time: new ManualTime()), Full)
        {
            Limits = new CallLimits(Uploads, Uploads * LargeBytes, MemoryBudget.Unlimited),
        };
        await using NotesServer server = await StartAsync(budget);
        using Socket slow = Open(server);
        for (int stream = 1; stream < 2 * Uploads; stream += 2)
            slow.Send([.. RawHttp2.Call(stream, EchoPath), .. Beginning(stream, LargeBytes)]);
        await Eventually.HoldsAsync(
            () => server.Method("Echo").Counts.Started == Uploads && budget is { Calls: 0, Bytes: 6 * LargeBytes },
            "the uploads wait for their client");

        using ClientChannel channel = server.Channel();
        await new Notes.NotesClient(channel).EchoAsync(Large());

        slow.Dispose();
        await MustBeEmptyAsync(budget);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Further_slow_uploads_borrow_a_limited_amount(bool isLengthKnown)
    {
        var time = new ManualTime();
        var budget = new CallBudget(new MemoryBudget(heapBytes: 2400, time), Full) { Limits = new(1, 400, 400) };
        var account = new MemoryAccount(budget.Memory);
        Upload[] uploads = [.. Enumerable.Range(0, 6).Select(_ => new Upload(budget, account))];
        Assert.All(uploads[..3], each => Assert.True(each.TryReceive(100, 100)));
        Assert.All(uploads[3..], each => Assert.True(each.TryReceive(10, isLengthKnown ? 80 : 10)));

        time.Advance(TimeSpan.FromSeconds(1));
        bool[] results = [.. uploads[3..].Select(each => each.TryReceive(80, 80))];
        Assert.Equal([true, true, false], results);
        Assert.Equal((310, 160), (budget.Bytes, account.Streams.Bytes));

        account.Requests.Add(-uploads.Sum(each => each.End()));
        Assert.Equal((0, true), (budget.Memory.Bytes, budget.TryAddUpload(300)));
    }

    [Fact]
    public async Task One_connection_cannot_use_the_whole_budget()
    {
        CallBudget budget = Budget(bytes: 10 * LargeBytes, connectionBytes: LargeBytes);
        await using NotesServer server = await StartAsync(budget);
        using Socket greedy = Open(server);
        greedy.Send(RawHttp2.Call(1, NotesServer.RawPath));
        greedy.Send(Beginning(stream: 1, LargeBytes));
        await Eventually.HoldsAsync(() => budget.Bytes == LargeBytes, "what was announced is counted");
        greedy.Send(RawHttp2.Call(3, NotesServer.RawPath));
        greedy.Send(Beginning(stream: 3, LargeBytes));
        new StreamEndReader(greedy).Await(1);
        Assert.Equal(1, budget.Refused(CallLimit.ConnectionBytes));

        using ClientChannel channel = server.Channel();
        await new Notes.NotesClient(channel).EchoAsync(Large());
    }

    [Fact]
    public async Task Unread_responses_count_until_the_client_disconnects()
    {
        CallBudget budget = Budget();
        await using NotesServer server = await StartAsync(budget);
        using Socket slow = Open(server, answerWindow: 0);
        var ends = new StreamEndReader(slow);
        AskForMuch(slow, stream: 1);
        await Eventually.HoldsAsync(() => budget.Memory.Responses.Bytes > MuchBytes / 2, "the answer is counted");

        byte[] room = BitConverter.GetBytes(BinaryPrimitives.ReverseEndianness(2 * MuchBytes));
        slow.Send(RawHttp2.Frame(RawHttp2.WindowUpdate, 0, 0, room));
        slow.Send(RawHttp2.Frame(RawHttp2.WindowUpdate, 0, 1, room));
        ends.Await(1);
        await MustBeEmptyAsync(budget);

        AskForMuch(slow, stream: 3);
        await Eventually.HoldsAsync(() => budget.Memory.Responses.Bytes > MuchBytes / 2, "it is counted again");
        slow.Dispose();
        await MustBeEmptyAsync(budget);
    }

    [Fact]
    public async Task The_budget_is_released_however_calls_end()
    {
        CallBudget budget = Budget();
        await using NotesServer server = await StartAsync(budget);
        using ClientChannel channel = server.Channel(new() { MaxReceiveMessageSize = 1000 });
        var client = new Notes.NotesClient(channel);
        foreach (string text in new[] { "", "refuse", "fault", "set status", "headers", "large" })
        {
            Note note = Large();
            note.Text = text;
            note.Number = 7;
            await Record.ExceptionAsync(() => client.EchoAsync(note).ResponseAsync);
        }

        using (AsyncDuplexStreamingCall<Note, Note> call = client.Talk())
        {
            await call.RequestStream.WriteAsync(Large());
            await server.Arrived;
        }

        using var gzip = new HttpClient();
        byte[] zipped = Wire.Frame(Kv.Grpc.Wire.Gzip.Compress(Large().ToByteArray()).Span, flag: 1);
        HttpRequestMessage request = Wire.Request(server, EchoPath, zipped);
        request.Headers.Add("grpc-encoding", "gzip");
        using HttpResponseMessage answer = await gzip.SendAsync(request);
        await answer.Content.ReadAsByteArrayAsync();
        await new Notes.NotesClient(server.Server.Local).EchoAsync(Large());
        await MustBeEmptyAsync(budget);
    }

    [Fact]
    public void A_single_oversized_call_is_admitted_when_the_budget_is_unused()
    {
        CallBudget budget = Budget(bytes: 10, connectionBytes: 5);
        var connection = new MemoryAccount(budget.Memory).Requests;
        Assert.True(budget.TryHold(100, connection));
        Assert.False(budget.TryHold(1, connection));
        Assert.Equal(100, budget.Bytes);
        connection.Add(-100);
        Assert.True(budget.TryHold(1, connection));
    }

    private static CallBudget Budget(
        int calls = 100, long bytes = 1 << 30, long connectionBytes = 1 << 30) =>
        new(new MemoryBudget(), Full) { Limits = new CallLimits(calls, bytes, connectionBytes) };

    private static Task<NotesServer> StartAsync(CallBudget budget, Func<GrpcMethod, bool>? isFirstInLine = null) =>
        NotesServer.StartAsync(new GrpcServerOptions { Budget = budget, HasPriority = isFirstInLine });

    private static Note Large() => new() { Payload = ByteString.CopyFrom(new byte[LargeBytes]) };

    private static Socket Open(NotesServer server, int? answerWindow = null)
    {
        const byte InitialWindowSize = 4;
        byte[] settings = answerWindow is { } window
            ? [0, InitialWindowSize, .. BitConverter.GetBytes(BinaryPrimitives.ReverseEndianness(window))]
            : [];
        Socket socket = RawHttp2.Connect(server.Port);
        socket.Send([.. RawHttp2.Preface, .. RawHttp2.Frame(RawHttp2.Settings, 0, 0, settings)]);
        socket.Send(RawHttp2.Frame(RawHttp2.Settings, RawHttp2.Acknowledges, 0, [])); // applies the server's windows
        return socket;
    }

    // Splits the request into frames below HTTP/2's default maximum size.
    private static void AskForMuch(Socket socket, int stream)
    {
        const int FrameBytes = 10_000;
        socket.Send(RawHttp2.Call(stream, NotesServer.RawPath));
        byte[][] parts = [.. Wire.Frame(new byte[MuchBytes]).Chunk(FrameBytes)];
        for (int index = 0; index < parts.Length; index++)
        {
            byte flags = index == parts.Length - 1 ? RawHttp2.EndStream : (byte)0;
            socket.Send(RawHttp2.Frame(RawHttp2.Data, flags, stream, parts[index]));
        }
    }

    // A DATA frame with only a message's length prefix.
    private static byte[] Beginning(int stream, int length)
    {
        byte[] prefix = new byte[5];
        BinaryPrimitives.WriteInt32BigEndian(prefix.AsSpan(1), length);
        return RawHttp2.Frame(RawHttp2.Data, 0, stream, prefix);
    }

    private static Task MustBeEmptyAsync(CallBudget budget) =>
        Eventually.HoldsAsync(() => budget is { Calls: 0, Bytes: 0, Memory.Responses.Bytes: 0 }, "nothing is held");
}
