using Kv.Files;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Store;

public sealed class IndexLoaderTests
{
    [Theory]
    [Seeds(50)]
    public void Rows_in_any_order_give_the_same_index(int seed)
    {
        const int Revisions = 60;
        var random = new Random(seed);
        (KeyIndex applied, KeyIndex loaded) = (new(), new());
        var rows = new List<(byte[] Key, KeySlot Slot)>();
        for (int main = 2; main < Revisions; main++)
        {
            byte[] key = [(byte)random.Next(12)];
            KeyState state = applied.StateAfterPut(key, new Revision(main, 0));
            bool deletes = state.Version > 1 && random.Next(2) == 0;
            rows.Add((key, deletes ? KeySlot.OfDeletion(state.Row) : KeySlot.OfPut(state, main, lease: 0)));
            applied.Load(key, rows[^1].Slot);
        }

        int compacted = random.Next(Revisions / 2);
        RowSummary[] gone = Compact(applied, compacted);
        rows.RemoveAll(row => gone.Contains(row.Slot.Summary));
        foreach ((byte[] key, KeySlot slot) in rows.OrderBy(_ => random.Next()))
            loaded.Load(key, slot);
        loaded.FinishLoading();

        for (int main = compacted; main <= Revisions; main++)
        {
            Assert.Equal(applied.Measure([], []), loaded.Measure([], []));
            Assert.All(rows, row => Assert.Equal(Get(applied, row.Key, main), Get(loaded, row.Key, main)));
            if (main % 10 == 0)
                Assert.Equal(Compact(applied, main), Compact(loaded, main));
        }
    }

    /// <summary>A member whose memory is nearly full must still fit into it after a restart.</summary>
    [Theory]
    [InlineData(2)]
    [InlineData(30)]
    [InlineData(300)]
    public void Ascending_keys_from_scattered_leaves_take_little_more_memory(int rowsPerRun)
    {
        var random = new Random(1);
        int[][] runs = [.. Enumerable.Range(2, 50_000).Chunk(rowsPerRun)];

        long scattered = BytesOf(runs.OrderBy(_ => random.Next()), frugalFrom: 30_000);

        Assert.InRange((double)scattered / BytesOf(runs, frugalFrom: null), 0, 1.07);

        static long BytesOf(IEnumerable<int[]> order, int? frugalFrom)
        {
            var index = new KeyIndex();
            foreach (int main in order.SelectMany(static run => run))
            {
                if (index.LiveCount == frugalFrom)
                    index.SetFrugal(true);
                var state = new KeyState(new Revision(main, 0), created: main, version: 1);
                index.Load($"/queue/{main:d9}".Bytes().Span, KeySlot.OfPut(state, valueBytes: 0, lease: 0));
            }

            index.FinishLoading();
            return index.MeasureBytes();
        }
    }

    [Fact]
    public void The_index_comes_from_the_pass_that_verified_the_file()
    {
        using SimulatedDisk disk = StoreHarness.MakeDisk(1);
        using (var harness = new StoreHarness(disk))
        {
            harness.Put("a", "the value");
            harness.Settle();
        }

        using var backend = Backend.Open(disk, StoreHarness.Path, new() { CommitLane = new ManualLane() });
        using IFile file = disk.Open(StoreHarness.Path, FileAccessMode.ReadWrite);
        byte[] bytes = new byte[backend.FileBytes];
        file.Read(0, bytes);
        file.Write(bytes.AsSpan().IndexOf("the value"u8), "X"u8);

        // A second pass would take the checksum of the damaged value.
        var store = MvccStore.Open(backend, new FakeLeases(), new ManualLane());
        Assert.Throws<CorruptDataException>(() => store.TryGetAt("a"u8, store.CurrentRevision, out _));
    }

    private static KeyState? Get(KeyIndex index, byte[] key, long revision) =>
        index.TryGet(key, revision, out KeyState state) ? state : null;

    private static RowSummary[] Compact(KeyIndex index, long revision)
    {
        var dropped = new List<RowSummary>();
        var scan = new IndexScan(KeyRange.All);
        int budget = int.MaxValue;
        index.Compact(ref scan, revision, ref budget, dropped);
        scan.Dispose();
        return [.. dropped.Order()];
    }
}
