using Etcdserverpb;
using Kv.Node.Tests.Store;
using Kv.Store.Watching;

namespace Kv.Node.Tests.Watching;

/// <summary>Clients resume after a header's revision, so it must not cover an event that is still to come.</summary>
public sealed class WatchHeaderTests : IDisposable
{
    private static readonly WatchCreate FromStart = new(WatchRange.Of("key"u8, "kez"u8), StartRevision: 2);

    private readonly StoreHarness _harness = new();
    private readonly QueueLane _lane = new();

    public void Dispose() => _harness.Dispose();

    [Fact]
    public void A_client_that_reconnects_after_each_response_gets_each_event_once()
    {
        const int Writes = 380;
        for (int write = 0; write < Writes; write++)
            _harness.Put($"key{write}", new string('v', 10_000));
        WatchHub hub = Open(WatchLimits.Default);

        var received = new List<WatchResponse>();
        for (long next = 2; next < Writes + 2 && received.Count < Writes; next = received[^1].Header.Revision + 1)
        {
            WatchClient client = Watch(hub, FromStart with { StartRevision = next });
            _lane.RunAll();
            received.Add(client.ReadAll()[1]);
            client.Stream.Close();
        }

        Assert.Equal(
            Enumerable.Range(2, Writes),
            received.SelectMany(response => response.Events).Select(change => (int)change.Kv.ModRevision));
        Assert.InRange(received.Count, 2, Writes);
    }

    /// <summary>APISIX reloads its configuration if a header repeats a revision.</summary>
    [Fact]
    public void Events_that_are_far_apart_come_with_increasing_headers()
    {
        _harness.Put("key1");
        for (int write = 0; write < 3000; write++)
            _harness.Put("other");
        _harness.Put("key2");
        _harness.Put("other");

        WatchClient client = Watch(Open(WatchLimits.Default), FromStart);

        Assert.Equal([1001, 3004], ReadHeaders(client));
    }

    [Fact]
    public void Other_watchers_of_the_stream_do_not_raise_a_header()
    {
        for (int write = 0; write < 5; write++)
            _harness.Put("key");
        WatchClient client = Watch(Open(new WatchLimits { CatchUpRevisionsMax = 2 }), FromStart);
        client.Stream.Create(new WatchCreate(WatchRange.Of("other"u8, [])));
        _harness.Put("other");
        client.Stream.RequestProgress();

        Assert.Equal([3, 5, 7], ReadHeaders(client));
        Assert.True(client.Received[^1] is { WatchId: -1, Header.Revision: 7 });
    }

    [Theory]
    [InlineData(100)] // buffered
    [InlineData(1)] // streamed from history
    public void A_fragment_covers_only_the_revisions_that_are_complete(int revisionEventsMax)
    {
        _harness.Put("key");
        _harness.Apply(Some.Txn(Some.Puts(3)));
        _harness.Put("other");
        _harness.Apply(Some.Txn(Some.Puts(2)));
        _harness.Put("other");
        WatchHub hub = Open(new WatchLimits { FragmentBytes = 1, RevisionEventsMax = revisionEventsMax });

        Assert.Equal([2, 2, 2, 4, 4, 6], ReadHeaders(Watch(hub, FromStart with { Fragment = true })));
    }

    private static WatchClient Watch(WatchHub hub, WatchCreate request)
    {
        var client = new WatchClient(hub);
        client.Stream.Create(request);
        return client;
    }

    private WatchHub Open(WatchLimits limits)
    {
        var hub = new WatchHub(_harness.Store, _lane, new WatchIdentity(1, 2, () => 3), limits, new Random(1));
        _harness.Store.Changes = hub;
        return hub;
    }

    /// <summary>Reads after each step of the hub, and returns the headers of the first watcher's events.</summary>
    private IEnumerable<long> ReadHeaders(WatchClient client)
    {
        for (int step = 0; step < 100 && _lane.RunOne(); step++)
            client.ReadAll();
        return client.Received
            .Where(response => response is { WatchId: 0, Events.Count: > 0 })
            .Select(response => response.Header.Revision);
    }
}
