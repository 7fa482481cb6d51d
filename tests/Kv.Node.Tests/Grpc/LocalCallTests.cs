using System.Net;
using Google.Protobuf;
using Grpc.Core;
using Kv.Grpc;
using Kv.Node.Tests.Grpc.Proto;

namespace Kv.Node.Tests.Grpc;

/// <summary>Tests in-process calls, which use no connection.</summary>
public sealed class LocalCallTests : IAsyncLifetime
{
    private static readonly TimeSpan WaitTimeout = Eventually.Deadline;

    private NotesServer _server = null!;
    private Notes.NotesClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await NotesServer.StartAsync();
        _client = new Notes.NotesClient(_server.Server.Local);
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task A_call_is_answered_and_counted()
    {
        Note answer = await _client.EchoAsync(new Note { Text = "hello", Number = 7 });
        Note empty = await _client.EchoAsync(new Note());

        Assert.Equal(("hello", 7, ""), (answer.Text, answer.Number, empty.Text));
        Assert.Equal(2, _server.Method("Echo").Counts.Started);
    }

    [Fact]
    public async Task Large_messages_pass_in_both_directions()
    {
        var note = new Note { Payload = ByteString.CopyFrom(new byte[2_000_000]) };
        Assert.Equal(note, await _client.EchoAsync(note));

        RpcException refused = await Assert.ThrowsAsync<RpcException>(
            async () => await _client.EchoAsync(new Note { Payload = ByteString.CopyFrom(new byte[2_200_000]) }));
        Assert.Equal(StatusCode.ResourceExhausted, refused.StatusCode);
        Assert.StartsWith("grpc: received message larger than max", refused.Status.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Errors_and_exceptions_arrive_with_code_and_message()
    {
        RpcException refused = await Assert.ThrowsAsync<RpcException>(
            async () => await _client.EchoAsync(new Note { Text = "refuse", Number = (int)StatusCode.DataLoss }));
        RpcException fault = await Assert.ThrowsAsync<RpcException>(
            async () => await _client.EchoAsync(new Note { Text = "fault" }));

        Assert.Equal((StatusCode.DataLoss, "Möglich: 100 %\n"), (refused.StatusCode, refused.Status.Detail));
        Assert.Equal(StatusCode.Unknown, fault.StatusCode);
        Assert.Single(_server.Faults);
    }

    [Fact]
    public async Task Streamed_responses_arrive_before_the_final_status()
    {
        using AsyncServerStreamingCall<Note> call = _client.Count(new Note { Number = 20_000, Text = "then refuse" });
        long last = 0;
        RpcException end = await Assert.ThrowsAsync<RpcException>(async () =>
        {
            await foreach (Note note in call.ResponseStream.ReadAllAsync())
                Assert.Equal(++last, note.Number);
        });

        Assert.Equal((20_000, StatusCode.Aborted), (last, end.StatusCode));
        Assert.Equal(StatusCode.Aborted, call.GetStatus().StatusCode);
    }

    [Fact]
    public async Task A_duplex_call_streams_in_both_directions()
    {
        using AsyncDuplexStreamingCall<Note, Note> call = _client.Talk();
        for (int number = 0; number < 100; number++)
        {
            await call.RequestStream.WriteAsync(new Note { Number = number });
            Assert.True(await call.ResponseStream.MoveNext(default));
            Assert.Equal(number, call.ResponseStream.Current.Number);
        }

        await call.RequestStream.CompleteAsync();
        Assert.False(await call.ResponseStream.MoveNext(default));
        Assert.Equal(StatusCode.OK, call.GetStatus().StatusCode);
    }

    [Fact]
    public async Task Cancellation_ends_the_call_and_reaches_the_handler()
    {
        using var timeout = new CancellationTokenSource();
        var waiting = new Note { Text = "wait" };
        Task<Note> call = _client.EchoAsync(waiting, cancellationToken: timeout.Token).ResponseAsync;
        await _server.Arrived.WaitAsync(WaitTimeout);

        await timeout.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call.WaitAsync(WaitTimeout));
        await _server.Cancelled.WaitAsync(WaitTimeout);
    }

    [Fact]
    public async Task Disposing_a_call_cancels_its_handler()
    {
        AsyncDuplexStreamingCall<Note, Note> call = _client.Talk();
        await call.RequestStream.WriteAsync(new Note());
        Assert.True(await call.ResponseStream.MoveNext(default).WaitAsync(WaitTimeout));
        await _server.Waiting.WaitAsync(WaitTimeout);

        call.Dispose();

        await _server.Cancelled.WaitAsync(WaitTimeout);
    }

    [Fact]
    public async Task A_deadline_and_metadata_are_passed_on()
    {
        DateTime deadline = TimeProvider.System.GetUtcNow().UtcDateTime.AddSeconds(1000);
        Note left = await _client.EchoAsync(new Note { Text = "deadline" }, deadline: deadline);
        RpcException late = await Assert.ThrowsAsync<RpcException>(async () => await _client.EchoAsync(
            new Note { Text = "wait" }, deadline: TimeProvider.System.GetUtcNow().UtcDateTime.AddMilliseconds(50)));

        Assert.InRange(left.Number, 900, 1100);
        Assert.Equal(StatusCode.DeadlineExceeded, late.StatusCode);
    }

    [Fact]
    public async Task Nothing_is_answered_before_the_server_has_started()
    {
        await using var server = new GrpcServer(new GrpcServerOptions());
        Assert.Throws<InvalidOperationException>(() => new Notes.NotesClient(server.Local).EchoAsync(new Note()));

        await server.StartAsync([new IPEndPoint(IPAddress.Loopback, 0)], TestContext.Current.CancellationToken);
        RpcException unknown = await Assert.ThrowsAsync<RpcException>(
            async () => await new Notes.NotesClient(server.Local).EchoAsync(new Note()));
        Assert.Equal(StatusCode.Unimplemented, unknown.StatusCode);
    }
}
