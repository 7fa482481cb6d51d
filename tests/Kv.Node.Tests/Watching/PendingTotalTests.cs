using Kv.Memory;
using Kv.Store.Watching;
using Kv.Testing;

namespace Kv.Node.Tests.Watching;

public sealed class PendingTotalTests
{
    private static readonly WatchCreate OfKey = new(WatchRange.Of("k"u8, default));

    private readonly ManualTime _time = new();
    private readonly MemoryStore _store = new();
    private readonly QueueLane _lane = new();

    [Theory]
    [InlineData(2000)]
    [InlineData(50_000)]
    public void Stalled_streams_stay_within_the_budget_and_miss_nothing_when_they_read(int valueBytes)
    {
        const int Streams = 50;
        WatchHub hub = Open(out BudgetPart events);
        List<WatchClient> clients = [];
        for (int revision = 0; revision < 2 * Streams; revision++)
        {
            // Each stream starts at another revision, so that it holds other events.
            if (revision < Streams)
                clients.Add(Watch(hub, OfKey));
            _store.Put("k", new string('v', valueBytes));
            _lane.RunAll();
            Assert.InRange(events.Bytes, 0, events.BytesMax);
        }

        Assert.False(events.IsPlentiful);
        for (int turn = 0; turn < 10_000 && hub.Counters.SlowWatchers > 0; turn++)
            ReadAll(clients);
        ReadAll(clients);

        Assert.Equal((0, 0), (hub.Counters.SlowWatchers, events.Bytes));
        for (int index = 0; index < Streams; index++)
        {
            Assert.Equal(
                Enumerable.Range(2 + index, (2 * Streams) - index),
                clients[index].Received.SelectMany(each => each.Events).Select(change => (int)change.Kv.ModRevision));
        }
    }

    [Fact]
    public void A_large_event_counts_once_until_its_last_stream_is_done()
    {
        WatchHub hub = Open(out BudgetPart events);
        List<WatchClient> clients = [.. Enumerable.Range(0, 100).Select(_ => Watch(hub, OfKey))];
        _store.Put("k", new string('v', 100_000));
        _lane.RunAll();
        ReadAll(clients[1..]);

        Assert.Equal(0, hub.Counters.SlowWatchers);
        Assert.InRange(events.Bytes, 100_000, 101_000);
        clients[0].Stream.Close();
        Assert.Equal(0, events.Bytes);
    }

    [Fact]
    public void A_stream_without_room_is_woken_when_another_client_frees_some()
    {
        WatchHub hub = Open(out BudgetPart events);
        WatchClient client = Watch(hub, OfKey);
        var other = new MemoryShare(events);
        other.Add(events.BytesMax);
        _store.Put("k", new string('v', 100_000));
        ReadAll([client]);
        ReadAll([client]);
        Assert.Equal((1, true), (hub.Counters.SlowWatchers, other.IsWanted));

        other.Add(-other.Bytes);
        ReadAll([client]);
        Assert.Single(client.Received.SelectMany(response => response.Events));
    }

    [Fact]
    public void A_stream_does_not_wait_for_the_paused_streams_of_its_connection()
    {
        WatchHub hub = Open(out BudgetPart events);
        var connection = new MemoryAccount(hub.Limits.Memory);
        hub.OpenStream(() => { }, connection).Create(new WatchCreate(WatchRange.Of("busy"u8, default)));
        hub.OpenStream(() => { }, connection).Create(OfKey);
        foreach (string key in Enumerable.Repeat("busy", 20).Append("k"))
        {
            _lane.RunAll();
            _store.Put(key, new string('v', 100_000));
        }

        _lane.RunAll();
        Assert.Equal((1, false), (hub.Counters.SlowWatchers, events.IsScarce));
    }

    [Fact]
    public void A_closed_stream_is_charged_until_the_hub_has_dropped_its_requests()
    {
        var lane = new QueueLane();
        var hub = new WatchHub(
            new MemoryStore(), lane, new WatchIdentity(1, 2, () => 3), WatchLimits.Default, new Random(1));
        var memory = new MemoryAccount(new MemoryBudget());
        WatchStream stream = hub.OpenStream(() => { }, memory);
        for (int watcher = 0; watcher < 1000; watcher++)
            stream.Create(new WatchCreate(WatchRange.Of("k"u8, default)));
        stream.Close();
        Assert.InRange(memory.Streams.Bytes, 400_000, 600_000);

        lane.RunAll();
        Assert.Equal(0, memory.Streams.Bytes);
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

    private WatchHub Open(out BudgetPart events)
    {
        var limits = new WatchLimits { Memory = new MemoryBudget(heapBytes: 12_000_000, _time) };
        var hub = new WatchHub(_store, _lane, new WatchIdentity(1, 2, () => 3), limits, new Random(1));
        (_store.Sink, events) = (hub, limits.Memory.Events);
        return hub;
    }

    private WatchClient Watch(WatchHub hub, WatchCreate create)
    {
        var client = new WatchClient(hub);
        client.Stream.Create(create);
        _lane.RunAll();
        return client;
    }

    private void ReadAll(List<WatchClient> clients)
    {
        _time.Advance(TimeSpan.FromMilliseconds(10));
        _lane.RunAll();
        clients.ForEach(client => client.ReadAll());
    }
}
