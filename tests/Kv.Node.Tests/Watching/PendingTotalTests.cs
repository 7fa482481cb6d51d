using Kv.Store.Watching;

namespace Kv.Node.Tests.Watching;

public sealed class PendingTotalTests
{
    /// <summary>Each stalled stream may buffer a little, but the total stays within the global limit. No events are
    /// missing when they resume reading.</summary>
    [Fact]
    public void Slow_streams_together_stay_within_the_global_buffer_limit()
    {
        const int Streams = 50;
        const int Revisions = 100;
        const int ValueBytes = 2000;
        const int EventBytesMax = ValueBytes + 100;
        WatchLimits limits = WatchLimits.Default with
        {
            StreamPendingBytesMax = 100_000,
            StreamPendingBytesMin = 1000,
            TotalPendingBytesMax = 200_000,
        };
        var store = new MemoryStore();
        var lane = new QueueLane();
        var hub = new WatchHub(store, lane, new WatchIdentity(1, 2, () => 3), limits, new Random(1));
        store.Sink = hub;
        WatchClient[] clients = [.. Enumerable.Range(0, Streams).Select(_ => new WatchClient(hub))];
        foreach (WatchClient client in clients)
            client.Stream.Create(new WatchCreate(WatchRange.Of("k"u8, default)));
        lane.RunAll();

        for (int revision = 0; revision < Revisions; revision++)
        {
            store.Put("k", new string('v', ValueBytes));
            lane.RunAll();
            Assert.InRange(
                hub.Counters.PendingBytes,
                0,
                limits.TotalPendingBytesMax + (Streams * (limits.StreamPendingBytesMin + EventBytesMax)));
        }

        Assert.InRange(hub.Counters.PendingBytes, limits.TotalPendingBytesMax, long.MaxValue);
        for (int turn = 0; turn < 10 * Revisions && hub.Counters.SlowWatchers > 0; turn++)
        {
            foreach (WatchClient client in clients)
                client.ReadAll();
            lane.RunAll();
        }

        Assert.Equal(0, hub.Counters.SlowWatchers);
        foreach (WatchClient client in clients)
        {
            client.ReadAll();
            Assert.Equal(
                Enumerable.Range(2, Revisions),
                client.Received.SelectMany(response => response.Events).Select(change => (int)change.Kv.ModRevision));
        }
    }

    [Fact]
    public void A_closed_stream_is_charged_until_the_hub_has_dropped_its_requests()
    {
        var lane = new QueueLane();
        var hub = new WatchHub(
            new MemoryStore(), lane, new WatchIdentity(1, 2, () => 3), WatchLimits.Default, new Random(1));
        long charged = 0;
        WatchStream stream = hub.OpenStream(() => { }, bytes => (charged += bytes) >= 0);
        for (int watcher = 0; watcher < 1000; watcher++)
            stream.Create(new WatchCreate(WatchRange.Of("k"u8, default)));
        stream.Close();
        Assert.InRange(charged, 400_000, 600_000);

        lane.RunAll();
        Assert.Equal(0, charged);
    }

    [Fact]
    public void A_stream_that_is_never_read_holds_little_of_a_long_history()
    {
        var store = new MemoryStore();
        for (int revision = 0; revision < 1000; revision++)
            store.Put("k", new string('v', 4096));
        var lane = new QueueLane();
        var hub = new WatchHub(store, lane, new WatchIdentity(1, 2, () => 3), WatchLimits.Default, new Random(1));
        hub.OpenStream(() => { }).Create(new WatchCreate(WatchRange.Of("k"u8, default)) { StartRevision = 1 });
        lane.RunAll();

        Assert.InRange(hub.Counters.PendingBytes, 1, 1_600_000);
    }
}
