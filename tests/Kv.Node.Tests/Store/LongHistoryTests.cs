using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Store;

/// <summary>Tests keys that have more revisions than one step of a compaction may touch, such as counters.</summary>
public sealed class LongHistoryTests
{
    [Theory]
    [Seeds(8, Few = 3)]
    public void Long_histories_match_the_model_while_writes_interrupt_their_compaction(int seed)
    {
        var random = new Random(seed);
        var world = new KeyIndexHarness(random, keys: random.Next(1, 4));
        for (int round = 0; round < 3; round++)
        {
            for (int step = 0; step < 4000; step++)
                world.Change();
            world.CheckAll();
            world.CompactBetweenChanges();
            world.CheckAll();
        }
    }

    /// <summary>All reads and writes wait for a step, because it holds the index lock.</summary>
    [Theory]
    [InlineData(1, 0)]
    [InlineData(1, 30_000)]
    [InlineData(100, 0)]
    [InlineData(100, 30_000)]
    public void A_step_touches_a_limited_number_of_revisions(int keyCount, int keptRevisions)
    {
        const int Revisions = 60_000;
        const int Budget = 1000;
        var index = new KeyIndex();
        for (int main = 1; main <= Revisions; main++)
            index.Put([(byte)(main % keyCount)], new Revision(main, 0));

        var scan = new IndexScan(KeyRange.All);
        var dropped = new List<RowSummary>(Revisions);
        while (!scan.IsDone)
        {
            int budget = Budget;
            int droppedBefore = dropped.Count;
            long allocatedBefore = GC.GetAllocatedBytesForCurrentThread();
            index.Compact(ref scan, Revisions - keptRevisions, ref budget, dropped);
            long allocated = GC.GetAllocatedBytesForCurrentThread() - allocatedBefore;

            Assert.InRange(dropped.Count - droppedBefore, 1, Budget + ShortPast.CountMax);
            Assert.InRange(allocated, 0, 50_000); // a copy of all kept revisions would take 720,000 bytes
        }

        scan.Dispose();
        Assert.Equal(Revisions - keptRevisions - keyCount, dropped.Distinct().Count());
        Assert.Equal(keptRevisions, index.Measure([], []).OldRevisions);
    }

    [Theory]
    [Seeds(6)]
    public void A_long_history_that_is_loaded_in_any_order_has_the_same_versions(int seed)
    {
        const int Revisions = 3000;
        var random = new Random(seed);
        (KeyIndex applied, KeyIndex loaded) = (new(), new());

        // The key's first rows are already compacted, so its oldest row is not the one that created it.
        var first = new KeyState(new Revision(9, 0), created: 2, version: 5);
        List<KeySlot> rows = [KeySlot.OfPut(first, valueBytes: 1, lease: 0)];
        applied.Load("k"u8, rows[0]);
        for (int main = 10; main < Revisions; main++)
        {
            KeyState state = applied.StateAfterPut("k"u8, new Revision(main, 0));
            bool deletes = state.Version > 1 && random.Next(700) == 0;
            rows.Add(deletes ? KeySlot.OfDeletion(state.Row) : KeySlot.OfPut(state, main, lease: 0));
            applied.Load("k"u8, rows[^1]);
        }

        foreach (KeySlot row in rows.Chunk(random.Next(1, 100)).OrderBy(_ => random.Next()).SelectMany(run => run))
            loaded.Load("k"u8, row);
        loaded.FinishLoading();

        Assert.Equal(applied.Measure([], []), loaded.Measure([], []));
        foreach (KeySlot row in rows)
        {
            Assert.Equal(row.IsLive, loaded.TryGet("k"u8, row.Main, out KeyState found));
            if (row.IsLive)
                Assert.Equal(row.State, found);
        }
    }
}
