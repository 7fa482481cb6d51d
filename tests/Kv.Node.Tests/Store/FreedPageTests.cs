using Etcdserverpb;
using Kv.Testing;

namespace Kv.Node.Tests.Store;

/// <summary>Tests that a compaction's space is available before heavy writes have grown the file.</summary>
[Quick]
public sealed class FreedPageTests
{
    [Fact]
    public void The_first_commit_after_a_compaction_reuses_its_pages()
    {
        using var harness = new StoreHarness();
        Rewrite(harness, count: 60, valueBytes: 50_000);
        harness.Settle();
        harness.Apply(new CompactionRequest { Revision = harness.Store.CurrentRevision });
        harness.Settle();
        long fileBytes = harness.Backend.FileBytes;

        Rewrite(harness, count: 40, valueBytes: 50_000);
        harness.Settle();

        Assert.Equal(fileBytes, harness.Backend.FileBytes);
    }

    [Fact]
    public void A_compaction_deletes_more_rows_in_a_commit_than_the_writes_add()
    {
        using var harness = new StoreHarness();
        Rewrite(harness, count: 25_000, valueBytes: 1);
        harness.Settle();
        long revision = harness.Store.CurrentRevision;
        harness.Apply(new CompactionRequest { Revision = revision });
        Run(harness.CommitLane);

        Rewrite(harness, count: 15_000, valueBytes: 1);
        Run(harness.CompactionLane);
        Run(harness.CommitLane);
        harness.CompactionLane.RunOne();

        Assert.Equal(revision, harness.Store.FinishedCompactRevision);
    }

    private static void Run(ManualLane lane)
    {
        while (lane.Count > 0)
            lane.RunOne();
    }

    private static void Rewrite(StoreHarness harness, int count, int valueBytes)
    {
        string value = new('v', valueBytes);
        for (int number = 0; number < count; number++)
            harness.Put("a", value);
    }
}
