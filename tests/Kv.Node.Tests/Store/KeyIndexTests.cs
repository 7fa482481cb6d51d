using System.Text;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Store;

public sealed class KeyIndexTests
{
    /// <summary>Compares the index with a naive model at every readable revision, through node splits, merges and
    /// compactions.</summary>
    [Theory]
    [Seeds(15, Few = 6)]
    public void The_index_matches_the_model(int seed)
    {
        var random = new Random(seed);
        var world = new KeyIndexHarness(random, keys: random.Next(1, 1500));
        int steps = random.Next(10, 3000);
        for (int step = 0; step < steps; step++)
            world.Change();

        world.CheckAll();
        for (int round = 0; round < 5; round++)
        {
            world.Compact();
            world.CheckAll();
            for (int step = 0; step < 200; step++)
                world.Change();
            world.CheckAll();
        }
    }

    [Fact]
    public void Compaction_keeps_what_the_last_readable_revision_shows()
    {
        // The history is put 1, put 2, delete 3, put 4, delete 5. These revisions remain after each compaction.
        Assert.Equal("2 3 4 5", KnownAfterCompaction(2));
        Assert.Equal("3 4 5", KnownAfterCompaction(3));
        Assert.Equal("4 5", KnownAfterCompaction(4));
        Assert.Equal("5", KnownAfterCompaction(5));
        Assert.Equal("", KnownAfterCompaction(6));
    }

    /// <summary>One transaction can contain an open-ended range delete and a put inside that range. etcd's compaction
    /// would drop the put's row and later fail to read it.</summary>
    [Fact]
    public void A_put_after_a_deletion_in_one_request_survives_a_compaction_at_it()
    {
        var index = new KeyIndex();
        index.Put("k"u8, new Revision(2, 0));
        index.Delete("k"u8, new Revision(3, 0));
        index.Put("k"u8, new Revision(3, 1));
        KeyIndexHarness.CompactAll(index, 3);

        Assert.True(index.TryGet("k"u8, 3, out KeyState state));
        Assert.Equal(new KeyState(new Revision(3, 1), created: 3, version: 1), state);
        Assert.True(index.Contains("k"u8, new Revision(3, 0)));
        Assert.False(index.Contains("k"u8, new Revision(2, 0)));
    }

    [Fact]
    public void Index_overhead_is_at_most_sixty_bytes_per_key()
    {
        const int Count = 100_000; // a tenth is enough: the cost per key is the same
        var random = new Random(1);
        var index = new KeyIndex();
        long keyBytes = 0;
        for (int number = 0; number < Count; number++)
        {
            byte[] key = Encoding.ASCII.GetBytes($"/registry/pods/ns-{random.Next(100)}/pod-{random.Next()}-{number}");
            keyBytes += key.Length;
            index.Put(key, new Revision(number + 2, 0));
        }

        Assert.Equal(Count, index.LiveCount);
        Assert.InRange(index.MeasureBytes() - keyBytes, 0, 60 * Count);
    }

    [Fact]
    public void Dropping_all_older_revisions_allocates_nothing_per_key()
    {
        const int Count = 20_000;
        var index = new KeyIndex();
        for (int number = 0; number < 2 * Count; number++)
            index.Put(Encoding.ASCII.GetBytes($"{number % Count:d8}"), new Revision(number + 2, 0));

        var scan = new IndexScan(KeyRange.All);
        int budget = int.MaxValue;
        long before = GC.GetAllocatedBytesForCurrentThread();
        index.Compact(ref scan, 3 * Count, ref budget);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Count);
        scan.Dispose();
    }

    [Fact]
    public void Inserting_into_full_leaves_leaves_little_garbage()
    {
        const int Leaves = 200;
        var index = new KeyIndex();
        long main = 2;
        for (int number = 0; number < Leaves * IndexLeaf.KeysMax; number++)
            index.Put(Encoding.ASCII.GetBytes($"{number:d8}"), new Revision(main++, 0));

        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int number = 10; number < Leaves * IndexLeaf.KeysMax; number += IndexLeaf.KeysMax / 4)
            index.Put(Encoding.ASCII.GetBytes($"{number:d8}+"), new Revision(main++, 0));
        Assert.InRange((GC.GetAllocatedBytesForCurrentThread() - before) / Leaves, 0, 11_000);
    }

    [Fact]
    public void Overwriting_a_key_costs_little_more_than_the_revision_kept()
    {
        var index = new KeyIndex();
        index.Put("k"u8, new Revision(2, 0));
        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int main = 3; main < 10_003; main++)
            index.Put("k"u8, new Revision(main, 0));

        Assert.InRange((GC.GetAllocatedBytesForCurrentThread() - before) / 10_000, 0, 96);
    }

    private static string KnownAfterCompaction(long revision)
    {
        var index = new KeyIndex();
        foreach (int main in (int[])[1, 2, 3, 4, 5])
        {
            if (main is 3 or 5)
                index.Delete("k"u8, new Revision(main, 0));
            else
                index.Put("k"u8, new Revision(main, 0));
        }

        KeyIndexHarness.CompactAll(index, revision);
        return string.Join(' ', Enumerable.Range(1, 5).Where(main => index.Contains("k"u8, new Revision(main, 0))));
    }
}
