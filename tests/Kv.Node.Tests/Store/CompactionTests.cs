using Etcdserverpb;
using Google.Protobuf;
using Kv.Files.Pages;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Store;

public sealed class CompactionTests
{
    [Fact]
    public void Scattered_deletions_are_spread_over_small_commits()
    {
        using var harness = new StoreHarness();
        for (int count = 0; count < 2000; count++)
        {
            harness.Put($"kept{count}", new string('x', 1700));
            harness.Put("overwritten");
        }

        harness.Settle();
        harness.Apply(new CompactionRequest { Revision = harness.Store.CurrentRevision });
        int commits = 0;
        for (int step = 0; step < 1000 && !harness.Store.IsCompactionIdle; step++)
            commits += !harness.CompactionLane.RunOne() && harness.CommitLane.RunOne() ? 1 : 0;

        Assert.True(harness.Store.IsCompactionIdle);
        Assert.Equal(1 + 4, commits); // the compact revision, then 3.3 MiB of rewritten rows
        Assert.Equal(2001, Rows(harness).Split(' ').Length);
    }

    [Fact]
    public void Superseded_revisions_are_deleted_from_the_page_file()
    {
        using var harness = new StoreHarness();
        harness.Put("a", "1"); // revision 2
        harness.Put("b", "1"); // revision 3
        harness.Put("a", "2"); // revision 4
        harness.Apply(Some.Delete("b")); // revision 5
        harness.Put("c", "1"); // revision 6
        harness.Apply(Some.Delete("c")); // revision 7
        harness.Put("a", "3"); // revision 8
        harness.Apply(new CompactionRequest { Revision = 7 });
        harness.Settle();

        Assert.Equal("4.0 7.0t 8.0", Rows(harness));
        Assert.Equal("7", Finished(harness));
    }

    /// <summary>No row may be deleted until the compact revision has been committed to the page file.</summary>
    [Fact]
    public void Nothing_is_deleted_before_the_compact_revision_is_durable()
    {
        using var harness = new StoreHarness();
        harness.Put("a", "1");
        harness.Put("a", "2");
        harness.Backend.ForceCommit();
        harness.CommitLane.RunOne();
        harness.Apply(new CompactionRequest { Revision = 3 });

        Assert.Equal(0, harness.CompactionLane.Count);
        Assert.Equal("2.0 3.0", Rows(harness));
        harness.Settle();
        Assert.Equal("3.0", Rows(harness));
    }

    [Fact]
    public void An_interrupted_compaction_resumes_after_a_restart()
    {
        using var harness = new StoreHarness();
        for (int count = 0; count < 20; count++)
            harness.Put("a", $"{count}");
        harness.Apply(new CompactionRequest { Revision = 20 });
        harness.CommitLane.RunOne(); // the compaction is recorded but not started
        harness.Restart();

        Assert.Equal(20, harness.Store.CompactRevision);
        Assert.False(harness.Store.IsCompactionIdle);
        Assert.Equal(-1, harness.Store.FinishedCompactRevision);
        harness.Settle();
        harness.Restart();
        Assert.Equal(20, harness.Store.FinishedCompactRevision);
        Assert.Equal("20.0 21.0", Rows(harness));
        Assert.Equal("20", Finished(harness));
    }

    [Fact]
    public void A_finished_compaction_invokes_its_callback()
    {
        using var harness = new StoreHarness();
        harness.Put("a", "1");
        harness.Put("a", "2");
        bool isFinished = false;
        harness.Store.Compact(3, () => isFinished = Finished(harness) == "3");
        harness.Settle();
        Assert.True(isFinished);
    }

    [Fact]
    public void Waiting_compactions_run_as_one_and_each_hears_of_its_end()
    {
        using var harness = new StoreHarness();
        var ends = new List<string>();
        for (int revision = 2; revision <= 6; revision++)
        {
            harness.Put("a");
            harness.Store.Compact(revision, () => ends.Add(Finished(harness)));
        }

        harness.Backend.ForceCommit();
        harness.Settle();

        Assert.Equal(["2", "6", "6", "6", "6"], ends);
        Assert.Equal("6.0", Rows(harness));
    }

    /// <summary>Compaction deletes 10,000 rows at a time, to keep commits small.</summary>
    [Fact]
    public void A_large_compaction_uses_several_commits()
    {
        using var harness = new StoreHarness();
        for (int count = 0; count < 25_000; count++)
        {
            harness.Put("a", "v");
            if (count % 1000 == 0)
                harness.Settle();
        }

        harness.Settle();
        harness.Apply(new CompactionRequest { Revision = 25_001 });
        int most = 0;
        int before = RowCount(harness);
        for (int turn = 0; turn < 1000 && !harness.Store.IsCompactionIdle; turn++)
        {
            harness.Tick();
            while (harness.CommitLane.RunOne())
            {
                int now = RowCount(harness);
                most = Math.Max(most, before - now);
                before = now;
            }

            while (harness.CompactionLane.RunOne())
            {
            }
        }

        Assert.Equal(1, before);
        Assert.InRange(most, 5_000, 11_000);
    }

    [Fact]
    public void A_running_read_is_unaffected_by_compaction()
    {
        using var harness = new StoreHarness();
        for (int number = 0; number < 500; number++)
            harness.Put($"k{number:d3}", "old");
        var request = new RangeRequest { Key = "k".Bytes(), RangeEnd = "l".Bytes() };
        using RangeReply reply = harness.Store.Range(request.ToByteArray(), StoreHarness.Header);
        for (int number = 0; number < 500; number++)
            harness.Put($"k{number:d3}", "new");
        harness.Apply(new CompactionRequest { Revision = harness.Store.CurrentRevision });
        harness.Settle();
        Assert.Equal(500, RowCount(harness));

        RangeResponse copied = RangeResponse.Parser.ParseFrom(StoreHarness.Copy(reply, 100));
        Assert.Equal(500, copied.Kvs.Count);
        Assert.All(copied.Kvs, keyValue => Assert.Equal("old", keyValue.Value.ToStringUtf8()));
    }

    /// <summary>A read scans the index in several steps, and compaction must not change the index between them.
    /// </summary>
    [Fact]
    public void Index_compaction_waits_for_older_reads()
    {
        using var harness = new StoreHarness();
        var space = new KeySpace(harness.Backend) { Current = 3 };
        space.Index.Put("a"u8, new Revision(2, 0));
        space.Index.Put("a"u8, new Revision(3, 0));
        var lane = new ManualLane();
        var compactor = new StoreCompactor(space, lane, CompactionOptions.Default);

        ReadPoint before = space.BeginRead();
        compactor.Announce();
        compactor.Begin(new CompactionJob(3, Previous: -1, KeepsHash: false, Finished: null));
        lane.RunOne();
        Assert.Equal(0, lane.Count);
        ReadPoint after = space.BeginRead();
        Assert.True(space.Index.TryGet("a"u8, 2, out _));

        KeySpace.EndRead(before);
        Assert.Equal(1, lane.Count);
        lane.RunOne();
        Assert.False(space.Index.TryGet("a"u8, 2, out _));
        KeySpace.EndRead(after);
    }

    [Fact]
    public void A_compaction_rests_between_its_steps_and_tells_its_pace_of_a_waiting_one()
    {
        var pace = new RecordingPace();
        using var harness = new StoreHarness { Compactions = new CompactionOptions { Pace = pace } };
        harness.Restart();
        for (int count = 0; count < 25_000; count++)
        {
            harness.Put("a");
            harness.CommitLane.RunOne();
        }

        harness.Apply(new CompactionRequest { Revision = 25_000 });
        while (pace.Rests is not [.., (CompactionStage.Rows, _)])
            Assert.True(harness.CommitLane.RunOne() | harness.CompactionLane.RunOne());
        Assert.Equal(-1, harness.Store.FinishedCompactRevision);
        harness.Apply(new CompactionRequest { Revision = 25_001 });
        harness.Settle();

        Assert.InRange(pace.Rests.Count(rest => rest == (CompactionStage.Index, false)), 20, 30);
        Assert.Equal([(CompactionStage.Rows, false), (CompactionStage.Rows, true)], pace.Rests[^2..]);
        Assert.Equal((2, 25_001), (pace.Starts, harness.Store.FinishedCompactRevision));
    }

    /// <summary>History is read from a read transaction, which still sees rows that a compaction deletes.</summary>
    [Fact]
    public void A_history_read_continues_through_a_compaction()
    {
        using var harness = new StoreHarness();
        harness.Put("a", "old");
        harness.Put("a", "new");
        var sink = new PausingSink(() =>
        {
            harness.Apply(new CompactionRequest { Revision = 3 });
            harness.Settle();
        });
        harness.Store.ReadChanges(2, 10, 1000, sink);

        Assert.Equal("2.0 3.0", string.Join(' ', sink.Seen));
        Assert.Equal("3.0", Rows(harness));
    }

    [Theory]
    [Seeds(20)]
    public void Draining_ends_when_all_older_reads_have_finished(int seed)
    {
        var random = new Random(seed);
        var epochs = new ReadEpochs();
        var reads = new List<int>();
        var older = new List<int>();
        int drains = 0;
        bool isDraining = false;
        for (int step = 0; step < 500; step++)
        {
            if (random.Next(3) == 0 && !isDraining)
            {
                older.AddRange(reads);
                reads.Clear();
                isDraining = !epochs.Drain(() =>
                {
                    isDraining = false;
                    drains++;
                });
                Assert.Equal(older.Count > 0, isDraining);
            }
            else if (random.Next(2) == 0)
            {
                reads.Add(epochs.Enter());
            }
            else
            {
                List<int> leaving = random.Next(2) == 0 && older.Count > 0 ? older : reads;
                if (leaving.Count == 0)
                    continue;
                int last = leaving[^1];
                leaving.RemoveAt(leaving.Count - 1);
                epochs.Leave(last);
                Assert.Equal(older.Count > 0, isDraining);
            }
        }

        Assert.NotEqual(0, drains);
    }

    private static string Rows(StoreHarness harness)
    {
        var rows = new List<string>();
        using ReadTransaction read = harness.Backend.BeginRead();
        read.TryOpenBucket("key"u8, out Bucket keys);
        Cursor cursor = keys.OpenCursor();
        for (bool isThere = cursor.SeekFirst(); isThere; isThere = cursor.Next())
        {
            Revision.TryDecode(cursor.Key, out Revision revision, out bool isDelete);
            rows.Add(revision + (isDelete ? "t" : ""));
        }

        return string.Join(' ', rows);
    }

    private static int RowCount(StoreHarness harness) => Rows(harness).Count(letter => letter == ' ') + 1;

    private static string Finished(StoreHarness harness)
    {
        harness.Backend.TryGet(StoreBucket.Meta, "finishedCompactRev"u8, out byte[] value);
        Revision.TryDecode(value, out Revision revision, out _);
        return $"{revision.Main}";
    }

    private sealed class RecordingPace : ICompactionPace
    {
        public int Starts { get; private set; }

        public List<(CompactionStage Stage, bool IsAnotherWaiting)> Rests { get; } = [];

        public void OnStarting() => Starts++;

        public void Rest(CompactionStage stage, bool isAnotherWaiting, Action resume)
        {
            Rests.Add((stage, isAnotherWaiting));
            resume();
        }
    }

    private sealed class PausingSink(Action pause) : IHistorySink
    {
        public List<Revision> Seen { get; } = [];

        public bool Wants(ReadOnlySpan<byte> key)
        {
            if (Seen.Count == 0)
                pause();
            return true;
        }

        public void Add(in Change change) => Seen.Add(change.Revision);
    }
}
