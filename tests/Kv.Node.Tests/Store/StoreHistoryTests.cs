using Google.Protobuf;
using Kv.Store;
using Kv.Testing;
using Mvccpb;

namespace Kv.Node.Tests.Store;

public sealed class StoreHistoryTests
{
    /// <summary>Events published live, events read from history, and the model's events must all match.</summary>
    [Theory]
    [Seeds(30)]
    public void History_replays_the_same_events_as_were_published_live(int seed)
    {
        var random = new Random(seed);
        using SimulatedDisk disk = StoreHarness.MakeDisk(seed);
        using var harness = new StoreHarness(disk);
        var model = new NaiveStore();
        var published = new Publications();
        harness.Store.Changes = published;
        var requests = new RandomRequests(random, keys: 10);

        for (int step = 0; step < 60; step++)
        {
            IMessage request = requests.Next(model.Current, model.Compacted);
            if (request is Etcdserverpb.CompactionRequest)
                continue;
            harness.Apply(request, isAwaited: random.Next(2) == 0);
            model.Apply(request);
            if (random.Next(10) == 0)
                harness.Settle();
        }

        string[] expected = [.. model.Rows.Select(Describe)];
        Assert.Equal(expected, published.All);
        Assert.Equal(model.Rows.Select(row => row.Main).Distinct(), published.Revisions);
        Assert.Equal(expected, ReadAll(harness, random));
        foreach (NaiveStore.Row row in model.Rows)
        {
            var before = model.Get(row.Key, row.Main - 1)?.ToByteString();
            bool isThere = harness.Store.TryGetAt(row.Key.Span, row.Main - 1, out ReadOnlyMemory<byte> keyValue);
            Assert.Equal(before, isThere ? ByteString.CopyFrom(keyValue.Span) : null);
        }
    }

    [Fact]
    public void History_is_read_in_bounded_batches_of_whole_revisions()
    {
        using var harness = new StoreHarness();
        harness.Apply(Some.Txn(["+a", "+b", "+c"])); // revision 2
        harness.Put("d"); // revision 3
        harness.Put("e", new string('x', 1000)); // revision 4
        harness.Put("f"); // revision 5

        Assert.Equal((3, 3), Read(harness, 2, revisionsMax: 1, bytesMax: 1 << 20));
        Assert.Equal((4, 4), Read(harness, 2, revisionsMax: 2, bytesMax: 1 << 20));
        Assert.Equal((5, 2), Read(harness, 3, revisionsMax: 10, bytesMax: 900));
        Assert.Equal((6, 6), Read(harness, 2, revisionsMax: 10, bytesMax: 1 << 20));
        Assert.Equal((6, 1), Read(harness, 5, revisionsMax: 1, bytesMax: 1));
    }

    [Fact]
    public void History_skips_unwatched_keys()
    {
        using var harness = new StoreHarness();
        harness.Put("a");
        harness.Put("b");
        var sink = new Collector(key => key.SequenceEqual("b"u8));
        Assert.Equal(4, harness.Store.ReadChanges(2, 10, 1000, sink));
        Assert.Equal(3, Assert.Single(sink.Changes).Revision.Main);
    }

    private static (long Next, int Count) Read(StoreHarness harness, long from, int revisionsMax, int bytesMax)
    {
        var sink = new Collector(_ => true);
        long next = harness.Store.ReadChanges(from, revisionsMax, bytesMax, sink);
        return (next, sink.Changes.Count);
    }

    private static IEnumerable<string> ReadAll(StoreHarness harness, Random random)
    {
        var sink = new Collector(_ => true);
        long next = 2;
        while (next <= harness.Store.CurrentRevision)
            next = harness.Store.ReadChanges(next, random.Next(1, 10), random.Next(1, 10_000), sink);
        return sink.Changes.Select(Describe);
    }

    private static string Describe(NaiveStore.Row row)
    {
        KeyValue keyValue = row.KeyValue ?? new KeyValue { Key = row.Key, ModRevision = row.Main };
        return $"{row.Main}.{row.Sub} {row.KeyValue is null} {row.Key.ToBase64()} {keyValue}";
    }

    private static string Describe(Change change) =>
        $"{change.Revision} {change.IsDelete} {Convert.ToBase64String(change.Key.Span)} " +
        $"{KeyValue.Parser.ParseFrom(change.KeyValue.Span)}";

    private delegate bool KeyFilter(ReadOnlySpan<byte> key);

    private sealed class Collector(KeyFilter filter) : IHistorySink
    {
        public List<Change> Changes { get; } = [];

        public bool Wants(ReadOnlySpan<byte> key) => filter(key);

        public void Add(in Change change) => Changes.Add(change);
    }

    private sealed class Publications : IChangeSink
    {
        public List<string> All { get; } = [];

        public List<long> Revisions { get; } = [];

        public void Publish(long revision, ReadOnlySpan<Change> changes)
        {
            Revisions.Add(revision);
            foreach (Change change in changes)
                All.Add(Describe(change));
        }

        public void Restore(long revision) => All.Add($"restored {revision}");
    }
}
