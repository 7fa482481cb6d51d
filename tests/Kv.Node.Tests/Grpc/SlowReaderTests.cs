using Grpc.Core;
using Kv.Client;
using Kv.Node.Tests.Grpc.Proto;
using Kv.Testing;

namespace Kv.Node.Tests.Grpc;

/// <summary>Tests clients that do not read their responses.</summary>
public sealed class SlowReaderTests
{
    private const int MessageBytes = 10_000;

    private static readonly TimeSpan WaitTimeout = Eventually.Deadline;

    /// <summary>If the client does not read, data can fill only its flow-control window, the socket buffers and a few
    /// server buffers. Writes must therefore block after a few megabytes.</summary>
    [Fact]
    public async Task A_client_that_does_not_read_holds_back_its_server()
    {
        await using NotesServer server = await NotesServer.StartAsync();
        using var handler = new SocketsHttpHandler { InitialHttp2StreamWindowSize = 65_535 };
        using ClientChannel channel = server.Channel(new() { HttpHandler = handler });
        var client = new Notes.NotesClient(channel);
        AsyncServerStreamingCall<Note> call = client.Count(new Note { Text = "flood", Number = MessageBytes });
        await server.Arrived.WaitAsync(WaitTimeout);
        long flooded = await SettlesAsync(server);

        Assert.InRange(flooded * MessageBytes, 1, 8 * 1024 * 1024);

        // Other calls are not affected, even on the same connection.
        Assert.Equal(1, (await client.EchoAsync(new Note { Number = 1 })).Number);

        for (int taken = 0; taken < flooded + 10; taken++)
            Assert.True(await call.ResponseStream.MoveNext());
        Assert.True(server.Flooded > flooded); // reading unblocks the server

        call.Dispose();
        await server.Cancelled.WaitAsync(WaitTimeout);
    }

    [Fact]
    public async Task A_deadline_ends_the_wait_for_a_client_that_does_not_read()
    {
        var time = new ManualTime();
        await using NotesServer server = await NotesServer.StartAsync(new() { Time = time });
        using HttpClient http = new();
        HttpRequestMessage request = Wire.Request(
            server,
            "/kv.test.Notes/Count",
            new Note { Text = "flood", Number = MessageBytes });
        request.Headers.Add("grpc-timeout", "300m");
        using HttpResponseMessage response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        await SettlesAsync(server);

        time.Advance(TimeSpan.FromMilliseconds(320));

        await server.Cancelled.WaitAsync(WaitTimeout);
    }

    private static async Task<long> SettlesAsync(NotesServer server)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        using var timeout = new CancellationTokenSource(WaitTimeout);
        long before;
        do
        {
            before = server.Flooded;
            await timer.WaitForNextTickAsync(timeout.Token);
        }
        while (before == 0 || server.Flooded != before);
        return before;
    }
}
