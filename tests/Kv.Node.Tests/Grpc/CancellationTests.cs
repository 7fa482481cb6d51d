using Grpc.Core;
using Kv.Client;
using Kv.Node.Tests.Grpc.Proto;
using Kv.Testing;

namespace Kv.Node.Tests.Grpc;

/// <summary>Tests calls that are cancelled by the client, the server or a deadline.</summary>
public sealed class CancellationTests : IAsyncLifetime
{
    private static readonly TimeSpan WaitTimeout = Eventually.Deadline;

    private readonly ManualTime _time = new();
    private NotesServer _server = null!;
    private ClientChannel _channel = null!;
    private Notes.NotesClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await NotesServer.StartAsync(new() { Time = _time });
        _channel = _server.Channel();
        _client = new Notes.NotesClient(_channel);
    }

    public async ValueTask DisposeAsync()
    {
        _channel.Dispose();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task Client_cancellation_reaches_the_server()
    {
        using var cancelled = new CancellationTokenSource();
        AsyncUnaryCall<Note> call = _client.EchoAsync(
            new Note { Text = "wait" },
            cancellationToken: cancelled.Token);
        await _server.Arrived.WaitAsync(WaitTimeout);
        await cancelled.CancelAsync();

        await _server.Cancelled.WaitAsync(WaitTimeout);
        RpcException thrown = await Assert.ThrowsAsync<RpcException>(async () => await call);
        Assert.Equal(StatusCode.Cancelled, thrown.StatusCode);
        await EndsAsync("Echo", StatusCode.Cancelled);
    }

    [Fact]
    public async Task Disposing_a_stream_cancels_it()
    {
        AsyncDuplexStreamingCall<Note, Note> call = _client.Talk();
        await call.RequestStream.WriteAsync(new Note());
        await _server.Arrived.WaitAsync(WaitTimeout);
        Task<bool> waiting = call.ResponseStream.MoveNext().ContinueWith(
            async first => await first && await call.ResponseStream.MoveNext(),
            TaskScheduler.Default).Unwrap();
        call.Dispose();

        await _server.Cancelled.WaitAsync(WaitTimeout);
        RpcException thrown = await Assert.ThrowsAsync<RpcException>(() => waiting);
        Assert.Equal(StatusCode.Cancelled, thrown.StatusCode);
        Assert.Equal(StatusCode.Cancelled, call.GetStatus().StatusCode);
        await Assert.ThrowsAsync<RpcException>(() => call.ResponseStream.MoveNext());
        await EndsAsync("Talk", StatusCode.Cancelled);
    }

    [Fact]
    public async Task Closing_a_connection_cancels_its_calls()
    {
        AsyncUnaryCall<Note> call = _client.EchoAsync(new Note { Text = "wait" });
        await _server.Arrived.WaitAsync(WaitTimeout);
        _channel.Dispose();

        await _server.Cancelled.WaitAsync(WaitTimeout);
        await Assert.ThrowsAsync<RpcException>(async () => await call);
    }

    [Fact]
    public async Task A_deadline_ends_a_call_on_both_sides()
    {
        DateTime deadline = TimeProvider.System.GetUtcNow().UtcDateTime + TimeSpan.FromMinutes(10);
        AsyncUnaryCall<Note> call = _client.EchoAsync(new Note { Text = "wait" }, deadline: deadline);
        await _server.Arrived.WaitAsync(WaitTimeout);
        _time.Advance(TimeSpan.FromMinutes(11));
        RpcException thrown = await Assert.ThrowsAsync<RpcException>(() => call.ResponseAsync.WaitAsync(WaitTimeout));

        await _server.Cancelled.WaitAsync(WaitTimeout);
        Assert.Equal(StatusCode.DeadlineExceeded, thrown.StatusCode);
        Assert.Equal(1, _server.Method("Echo").Counts.Started);
    }

    [Fact]
    public async Task The_server_enforces_a_deadline_that_the_client_ignores()
    {
        using HttpClient http = new();
        HttpRequestMessage request = Wire.Request(_server, "/kv.test.Notes/Echo", new Note { Text = "wait" });
        request.Headers.Add("grpc-timeout", "150m");
        Task<HttpResponseMessage> sending = http.SendAsync(request);
        await _server.Arrived.WaitAsync(WaitTimeout);
        _time.Advance(TimeSpan.FromMilliseconds(170));
        using HttpResponseMessage response = await sending;

        Assert.Equal(new Status(StatusCode.DeadlineExceeded, "context deadline exceeded"), Wire.Status(response));
        await EndsAsync("Echo", StatusCode.DeadlineExceeded);
    }

    [Fact]
    public async Task A_distant_deadline_is_propagated_unchanged()
    {
        DateTime inTenMinutes = TimeProvider.System.GetUtcNow().UtcDateTime + TimeSpan.FromMinutes(10);
        Note answer = await _client.EchoAsync(new Note { Text = "deadline" }, deadline: inTenMinutes);
        Note never = await _client.EchoAsync(new Note { Text = "deadline" });

        TimeSpan left = inTenMinutes - TimeProvider.System.GetUtcNow().UtcDateTime;
        Assert.InRange(answer.Number, (long)left.TotalSeconds - 1, 600);
        Assert.InRange(never.Number, (long)TimeSpan.FromDays(365_000).TotalSeconds, long.MaxValue);
    }

    [Fact]
    public async Task An_expired_deadline_fails_without_calling_the_server()
    {
        RpcException thrown = await Assert.ThrowsAsync<RpcException>(async () =>
            await _client.EchoAsync(new Note(), deadline: DateTime.UnixEpoch));

        Assert.Equal(StatusCode.DeadlineExceeded, thrown.StatusCode);
        Assert.Equal(0, _server.Method("Echo").Counts.Started);
    }

    [Fact]
    public async Task A_channel_can_throw_OperationCanceledException()
    {
        using ClientChannel channel = _server.Channel(new() { ThrowOperationCanceledOnCancellation = true });
        using var cancelled = new CancellationTokenSource();
        AsyncUnaryCall<Note> call = new Notes.NotesClient(channel).EchoAsync(
            new Note { Text = "wait" },
            cancellationToken: cancelled.Token);
        await _server.Arrived.WaitAsync(WaitTimeout);
        await cancelled.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await call);
    }

    [Fact]
    public async Task Pooled_objects_of_a_cancelled_call_are_reusable()
    {
        // A token source is reset and reused only with the system's clock.
        await using NotesServer server = await NotesServer.StartAsync();
        using ClientChannel channel = server.Channel();
        var client = new Notes.NotesClient(channel);
        for (int round = 0; round < 20; round++)
        {
            DateTime deadline = TimeProvider.System.GetUtcNow().UtcDateTime + TimeSpan.FromMilliseconds(20);
            RpcException thrown = await Assert.ThrowsAsync<RpcException>(async () =>
                await client.EchoAsync(new Note { Text = "wait" }, deadline: deadline));
            Assert.Equal(StatusCode.DeadlineExceeded, thrown.StatusCode);
            Assert.Equal(round, (await client.EchoAsync(new Note { Number = round })).Number);
        }
    }

    // Polls, because the server counts a call when its handler returns, which can be after the client has finished.
    private async Task EndsAsync(string method, StatusCode code)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        using var timeout = new CancellationTokenSource(WaitTimeout);
        while (_server.Method(method).Counts.Handled(code) == 0)
            await timer.WaitForNextTickAsync(timeout.Token);
        Assert.Equal(1, _server.Method(method).Counts.Handled(code));
    }
}
