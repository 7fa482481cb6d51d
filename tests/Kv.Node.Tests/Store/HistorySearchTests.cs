using Etcdserverpb;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Store;

/// <summary>Tests the search for the revision at which a compaction frees a given amount.</summary>
[Quick]
public sealed class HistorySearchTests
{
    private const int RowWeight = 10;

    [Theory]
    [InlineData(1, 3)] // histories that take several steps
    [InlineData(2, 40)]
    [InlineData(3, 4000)] // keys that take several steps
    public void A_compaction_frees_what_the_search_has_predicted(int seed, int keyCount)
    {
        var random = new Random(seed);
        using var harness = new StoreHarness();
        for (int count = 0; count < 15_000; count++)
        {
            string key = $"k{random.Next(keyCount)}";
            if (random.Next(5) == 0)
                harness.Apply(Some.Delete(key));
            else
                harness.Put(key, new string('v', random.Next(60)));
            harness.CommitLane.RunOne();
        }

        long amount = WeighHistory(harness) / 5;
        for (int round = 0; round < 4; round++)
        {
            long before = WeighHistory(harness);
            HistoryCut cut = Find(harness, new HistoryGoal(amount, RowWeight, ByteWeight: 1));
            harness.Apply(new CompactionRequest { Revision = cut.Revision });
            harness.Settle();

            Assert.Equal(cut.Freed, before - WeighHistory(harness));
            Assert.InRange(cut.Freed, amount, amount + (amount / 8));
        }
    }

    [Fact]
    public void Large_values_after_many_small_ones_are_dropped_one_by_one()
    {
        using var harness = new StoreHarness();
        for (int count = 0; count < 12_000; count++)
            harness.Put($"small{count}");
        long first = harness.Store.CurrentRevision + 1;
        for (int count = 0; count < 10; count++)
            harness.Put("large", new string('v', 10_000));

        HistoryCut cut = Find(harness, new HistoryGoal(Amount: 25_000, RowWeight, ByteWeight: 1));

        Assert.Equal(first + 3, cut.Revision);
    }

    [Fact]
    public void Only_an_urgent_search_passes_a_large_deletion()
    {
        using var harness = new StoreHarness();
        for (int count = 0; count < 100; count++)
            harness.Put($"k{count}", "value");
        harness.Apply(Some.Delete("k", "l"));
        long deletedAt = harness.Store.CurrentRevision;
        var goal = new HistoryGoal(Amount: 10, RowWeight: 1, ByteWeight: 0);

        Assert.Equal(new HistoryCut(deletedAt - 1, Freed: 0), Find(harness, goal));
        Assert.Equal(new HistoryCut(deletedAt, Freed: 100), Find(harness, goal with { IsUrgent = true }));
    }

    [Fact]
    public void A_goal_beyond_the_history_keeps_the_revisions_that_free_nothing()
    {
        using var harness = new StoreHarness();
        harness.Put("a");
        harness.Put("a");
        harness.Put("b");

        Assert.Equal(new HistoryCut(3, Freed: 1), Find(harness, new HistoryGoal(100, RowWeight: 1, ByteWeight: 0)));
    }

    private static long WeighHistory(StoreHarness harness)
    {
        KeyUsage usage = harness.Store.Usage.OfPrefix([]);
        return usage.HistoryBytes + (usage.OldRevisions * RowWeight);
    }

    private static HistoryCut Find(StoreHarness harness, HistoryGoal goal)
    {
        HistoryCut? found = null;
        harness.Store.FindCut(goal, cut => found = cut);
        harness.Settle();
        return Assert.NotNull(found);
    }
}
