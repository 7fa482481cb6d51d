using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;

namespace Kv.Node.Tests.Calls;

/// <summary>Tests Watch clients that stop reading. The node's buffering must stay bounded, and nothing may be lost when
/// they resume.</summary>
public sealed class SlowWatchClientTests
{
    private const int Offered = 40_000;

    // The number of responses (about 30 bytes each) that fit in the client's flow-control window, the connection's
    // buffers and the server's queue.
    private const int ListenedMax = 12_000;
    private const int ListenedMin = 1000;

    public static TheoryData<string, WatchRequest> Requests => new()
    {
        { "watchers", Create("k") },
        { "watchers of nothing", Create("k", "a") },
        { "progress", new WatchRequest { ProgressRequest = new WatchProgressRequest() } },
    };

    [Theory]
    [MemberData(nameof(Requests))]
    public async Task Requests_are_not_read_while_the_client_reads_no_responses(string what, WatchRequest request)
    {
        await using WatchServer server = await WatchServer.StartAsync();
        using ClientChannel channel = server.Connect();
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call = new Watch.WatchClient(channel).Watch();
        await call.RequestStream.WriteAsync(Create("first"));
        Task asking = AskAsync(call, request);
        await Eventually.HoldsAsync(() => server.Received > ListenedMin, $"{what}: listened to");
        long listened = await Eventually.SettlesAsync(() => server.Received);
        Assert.True(listened is > ListenedMin and < ListenedMax, $"{what}: listened to {listened}");

        for (int answer = 0; answer <= Offered; answer++)
            Assert.True(await call.ResponseStream.MoveNext().WaitAsync(Eventually.Deadline));
        await asking.WaitAsync(Eventually.Deadline);
        Assert.Equal(Offered + 1, server.Received);
    }

    [Fact]
    public async Task A_slow_client_does_not_affect_other_clients()
    {
        await using WatchServer server = await WatchServer.StartAsync();
        using ClientChannel channel = server.Connect();
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> silent = new Watch.WatchClient(channel).Watch();
        Task asking = AskAsync(silent, Create("k"));
        await Eventually.HoldsAsync(() => server.Received > ListenedMin, "the first requests are read");
        await Eventually.SettlesAsync(() => server.Received);

        // Other streams are not blocked, even on the same connection.
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> other = new Watch.WatchClient(channel).Watch();
        await other.RequestStream.WriteAsync(Create("k"));
        Assert.True((await NextAsync(other)).Created);
        server.Put("k", "v");
        Assert.Single((await NextAsync(other)).Events);

        silent.Dispose();
        await Assert.ThrowsAnyAsync<Exception>(() => asking.WaitAsync(Eventually.Deadline));
        await Eventually.HoldsAsync(() => server.Hub.Counters.Watchers == 1, "the silent client's are gone");
        Assert.Equal(1, server.Hub.Counters.Streams);
    }

    [Fact]
    public async Task A_client_that_reads_no_events_costs_a_bounded_amount_and_misses_none()
    {
        const int Revisions = 400;
        const int ValueBytes = 64 * 1024;
        await using WatchServer server = await WatchServer.StartAsync();
        using ClientChannel channel = server.Connect();
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> slow = new Watch.WatchClient(channel).Watch();
        await slow.RequestStream.WriteAsync(Create("k"));
        Assert.True((await NextAsync(slow)).Created);

        long pendingMax = 0;
        for (int revision = 0; revision < Revisions; revision++)
        {
            server.Put("k", new string('v', ValueBytes));
            pendingMax = Math.Max(pendingMax, server.Hub.Counters.PendingBytes);
        }

        await Eventually.HoldsAsync(() => server.Hub.Counters.SlowWatchers == 1, "the watcher is behind");
        pendingMax = Math.Max(pendingMax, server.Hub.Counters.PendingBytes);
        Assert.InRange(pendingMax, 1, server.Limits.StreamPendingBytesMax + (4L * ValueBytes));

        var seen = new List<long>();
        while (seen.Count < Revisions)
            seen.AddRange((await NextAsync(slow)).Events.Select(change => change.Kv.ModRevision));
        Assert.Equal(Enumerable.Range(2, Revisions).Select(revision => (long)revision), seen);
        await Eventually.HoldsAsync(() => server.Hub.Counters.SlowWatchers == 0, "the watcher is live again");
    }

    private static WatchRequest Create(string key, string rangeEnd = "") => new()
    {
        CreateRequest = new WatchCreateRequest
        {
            Key = ByteString.CopyFromUtf8(key),
            RangeEnd = ByteString.CopyFromUtf8(rangeEnd),
        },
    };

    private static async Task AskAsync(
        AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call, WatchRequest request)
    {
        for (int asked = 0; asked < Offered; asked++)
            await call.RequestStream.WriteAsync(request);
    }

    private static async Task<WatchResponse> NextAsync(AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call)
    {
        Assert.True(await call.ResponseStream.MoveNext().WaitAsync(Eventually.Deadline));
        return call.ResponseStream.Current;
    }
}
