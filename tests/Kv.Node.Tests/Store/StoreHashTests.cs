using Etcdserverpb;
using Google.Protobuf;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Store;

public sealed class StoreHashTests
{
    private const int CachedMax = 10;

    /// <summary>Checks every readable revision while a compaction is scheduled, running or finished.</summary>
    [Theory]
    [Seeds(60)]
    public void The_hash_matches_a_model_of_the_etcd_algorithm(int seed)
    {
        var random = new Random(seed);
        using SimulatedDisk disk = StoreHarness.MakeDisk(seed);
        using var harness = new StoreHarness(disk);
        var model = new NaiveStore();
        var cached = new List<KeyValueHash>();
        var requests = new RandomRequests(random, keys: random.Next(1, 30));

        for (int step = 0; step < 120; step++)
        {
            IMessage request = requests.Next(model.Current, model.Compacted);
            bool isIdle = harness.Store.IsCompactionIdle;
            long previous = model.Compacted;
            harness.Apply(request);
            bool isDone = model.Apply(request).Error == KvError.None;
            if (request is CompactionRequest && isDone)
            {
                cached.Add(NaiveHash.InPassing(model, previous, model.Compacted));
                for (int turns = random.Next(20); turns > 0; turns--)
                    _ = harness.CommitLane.RunOne() | harness.CompactionLane.RunOne();
                if (isIdle && random.Next(2) == 0)
                    harness.Settle();
            }

            Check(harness, model, random.NextInt64(0, model.Current + 2), cached);
        }

        harness.Settle();
        harness.Restart();
        for (long revision = Math.Max(0, model.Compacted); revision <= model.Current; revision++)
            Check(harness, model, revision, cached: []);
    }

    [Fact]
    public void Revision_zero_means_now_even_after_a_compaction_at_zero()
    {
        using SimulatedDisk disk = StoreHarness.MakeDisk(1);
        using var harness = new StoreHarness(disk);
        harness.Apply(new CompactionRequest { Revision = 0 });
        harness.Settle();
        harness.Apply(new PutRequest { Key = ByteString.CopyFromUtf8("a") });

        Assert.Equal(KvError.None, harness.Store.HashKv(0, out KeyValueHash hash));
        Assert.Equal(2, hash.Revision);
    }

    [Fact]
    public void Keys_changed_after_a_finished_compaction_are_found_in_every_leaf()
    {
        using var harness = new StoreHarness();
        var model = new NaiveStore();
        IMessage[] requests =
        [
            .. Enumerable.Range(0, 600).Select(count => Some.Put($"{count * 7 % 500}")),
            new CompactionRequest { Revision = 580 },
            .. Enumerable.Range(0, 100).Select(count => Some.Put($"{count * 31 % 500}")),
            Some.Delete("2", "3"),
        ];
        foreach (IMessage request in requests)
        {
            harness.Apply(request);
            model.Apply(request);
        }

        harness.Settle();
        foreach (long revision in (long[])[581, 650, model.Current])
            Check(harness, model, revision, cached: []);
    }

    [Fact]
    public void An_empty_store_has_the_known_hash()
    {
        using var harness = new StoreHarness();
        Assert.Equal(KvError.None, harness.Store.HashKv(0, out KeyValueHash hash));
        Assert.Equal(new KeyValueHash(1084519789, CompactRevision: -1, Revision: 1), hash);
    }

    /// <summary>A quirk of etcd's algorithm: if no key is live at the revision, the hash includes the old rows that the
    /// last compaction kept.</summary>
    [Fact]
    public void The_hash_covers_retained_rows_when_all_keys_are_deleted()
    {
        using var harness = new StoreHarness();
        var model = new NaiveStore();
        foreach (IMessage request in (IMessage[])[
            Some.Put("a"), Some.Put("a", "2"), new CompactionRequest { Revision = 3 }, Some.Delete("a")])
        {
            harness.Apply(request);
            model.Apply(request);
        }

        harness.Settle();
        harness.Store.HashKv(4, out KeyValueHash hash);
        Assert.Equal(NaiveHash.At(model, compacted: 3, revision: 4), hash);
        harness.Store.HashKv(3, out KeyValueHash atCompaction);
        Assert.Equal(-1, atCompaction.CompactRevision);
    }

    private static void Check(StoreHarness harness, NaiveStore model, long revision, List<KeyValueHash> cached)
    {
        KvError error = harness.Store.HashKv(revision, out KeyValueHash actual);
        Assert.InRange(harness.Store.CompactionHashes.Count, 0, CachedMax);
        KeyValueHash? inPassing = cached
            .Where(hash => hash.Revision == revision)
            .Cast<KeyValueHash?>()
            .FirstOrDefault();
        if (inPassing is not null && actual == inPassing)
            return; // the cached hash; absent while the compaction is running, or if it was merged with another

        long at = revision == 0 ? model.Current : revision;
        if (at > model.Current)
            Assert.Equal(KvError.FutureRevision, error);
        else if (at < model.Compacted)
            Assert.Equal(KvError.Compacted, error);
        else
            Assert.Equal(NaiveHash.At(model, model.Compacted, at), actual);
    }
}
