using System.Buffers;
using System.Reflection;
using Etcdserverpb;
using Kv.Node.Tests.Store;
using Kv.Store;
using Kv.Store.Watching;

namespace Kv.Node.Tests.Watching;

public sealed class LargeRevisionTests : IDisposable
{
    private static readonly WatchCreate All = new(WatchRange.Of("key"u8, "kez"u8));

    private readonly StoreHarness _harness = new();
    private readonly QueueLane _lane = new();

    public void Dispose() => _harness.Dispose();

    [Theory]
    [InlineData(false, false, WatchFilters.None)]
    [InlineData(true, false, WatchFilters.NoPut)]
    [InlineData(true, true, WatchFilters.None)]
    public void A_streamed_revision_arrives_as_a_buffered_one_does(bool previous, bool fragment, WatchFilters filters)
    {
        _harness.Apply(Some.Txn(Some.Puts(5000)));
        _harness.Settle();
        _harness.Apply(Some.Txn(["+key0", "+other", "-key1 kez"]));
        WatchCreate request = All with { WithPrevious = previous, Fragment = fragment, Filters = filters };
        var limits = new WatchLimits { FragmentBytes = 100_000, CatchUpRevisionsMax = 1, ResponseRevisionsMax = 1 };

        List<WatchResponse> buffered = Replay(request, limits);
        Assert.Equal(filters == WatchFilters.None ? 10_000 : 4999, buffered.Sum(response => response.Events.Count));
        Assert.Equal(buffered, Replay(request, limits with { RevisionEventsMax = 10 }));
        Assert.Equal(buffered, Replay(request, limits with { RevisionBytesMax = 1000 }));
        Assert.Equal(buffered, Replay(request, limits with { StagedBytesMax = 1000 }));
    }

    [Theory]
    [InlineData(10_000)] // published
    [InlineData(20_000)] // read from history
    public void A_large_deletion_is_not_buffered_and_stays_in_order(int keys)
    {
        _harness.Apply(Some.Txn(Some.Puts(keys)));
        WatchHub hub = Open(WatchLimits.Default);
        WatchClient client = Watch(hub, All);
        _harness.Put("key-before");
        _harness.Apply(Some.Delete("key", "kez"));
        _harness.Put("key-after");
        _lane.RunAll();

        Assert.InRange(hub.Counters.PendingBytes, 1, 1000);
        Assert.Equal([1, keys + 1, 1], client.ReadAll().Select(response => response.Events.Count));
        Assert.Equal(0, hub.Counters.PendingBytes);
    }

    [Theory]
    [InlineData(3, false)] // removes the previous values
    [InlineData(4, false)]
    [InlineData(4, true)]
    public void A_compaction_never_leaves_a_revision_incomplete(long revision, bool isBeforeStart)
    {
        _harness.Apply(Some.Txn(Some.Puts(10_000)));
        WatchClient client = Watch(Open(WatchLimits.Default), All with { WithPrevious = true });
        _harness.Apply(Some.Delete("key", "kez"));
        _harness.Put("other");
        _lane.RunAll();
        if (isBeforeStart)
            Compact(revision);
        Assert.True(client.Stream.TryRead(out WatchOutput? output));

        Compact(revision);
        while (output.HasMore)
            output.WriteMore(new ArrayBufferWriter<byte>());
        Assert.Equal(KvError.WatchInterrupted, output.Error);
    }

    [Fact]
    public void Watchers_are_refused_at_the_limit_and_long_keys_count_more()
    {
        WatchHub hub = Open(new WatchLimits { WatchersMax = 3 });
        WatchClient first = Watch(hub, new WatchCreate(WatchRange.Of(new byte[1024], [])));
        Watch(hub, All);
        Assert.Equal("etcdserver: too many watchers", Watch(hub, All).Received[0].CancelReason);

        first.Stream.Close();
        Assert.False(Watch(hub, All).Received[0].Canceled);
        Assert.Equal(1, hub.Counters.Refused);
    }

    [Fact]
    public void Catching_up_continues_after_two_billion_steps()
    {
        _harness.Put("key");
        var catchUp = new CatchUp(_harness.Store, WatchLimits.Default);
        typeof(CatchUp).GetField("_turn", BindingFlags.Instance | BindingFlags.NonPublic)!
            .SetValue(catchUp, int.MaxValue);
        WatchHub hub = Open(WatchLimits.Default);
        catchUp.Add(new Watcher(new WatchClient(hub).Stream, id: 0, All) { Next = 2 });

        catchUp.Step(current: 2, new Delivery(hub.Counters), arrived: []);
        Assert.Equal(0, catchUp.Count);
    }

    private void Compact(long revision)
    {
        _harness.Apply(new CompactionRequest { Revision = revision });
        _harness.Settle();
    }

    private WatchHub Open(WatchLimits limits)
    {
        var hub = new WatchHub(_harness.Store, _lane, new WatchIdentity(1, 2, () => 3), limits, new Random(1));
        _harness.Store.Changes = hub;
        return hub;
    }

    private WatchClient Watch(WatchHub hub, WatchCreate request)
    {
        var client = new WatchClient(hub);
        client.Stream.Create(request);
        _lane.RunAll();
        client.Read();
        return client;
    }

    private List<WatchResponse> Replay(WatchCreate request, WatchLimits limits) =>
        Watch(Open(limits), request with { StartRevision = 2 }).ReadAll();
}
