using Kv.Files;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Store;

public sealed class RowListTests
{
    [Theory]
    [Seeds(10)]
    public void The_list_gives_the_checksum_of_its_rows_after_any_changes(int seed)
    {
        var random = new Random(seed);
        var model = new List<(RowSummary Summary, byte[] Bytes)>();
        RowList list = RowList.Empty;
        var last = new Revision(random.NextInt64(1L << 50), 0);
        for (int commit = 0; commit < 30; commit++)
        {
            var editor = new RowList.Editor(list);
            HashSet<RowSummary> removed = Pick(share: random.NextDouble() * random.NextDouble());
            editor.Remove([.. removed.Order()]);
            model.RemoveAll(row => removed.Contains(row.Summary));
            for (int count = random.Next(500); count > 0; count--)
            {
                last = random.Next(3) == 0 ? last with { Sub = last.Sub + 1 } : new(last.Main + random.Next(1, 300), 0);
                model.Add(RandomRow(random, last));
                editor.Append(model[^1].Summary);
            }

            list = editor.ToList();
            HashSet<RowSummary> skipped = Pick(share: 0.005);
            long upTo = last.Main - random.Next(20_000);
            uint expected = model.Where(row => row.Summary.Id.Main <= upTo && !skipped.Contains(row.Summary))
                .Aggregate(7u, static (crc, row) => Crc32C.Append(crc, row.Bytes));
            Assert.Equal(expected, list.AppendTo(7, upTo, skipped.Order()));
            Assert.True(list.Read().SequenceEqual(model.Select(static row => row.Summary)));
            Assert.InRange(list.BlockCount, 0, 2 + (model.Count / 40));
        }

        HashSet<RowSummary> Pick(double share) =>
            [.. model.Where(_ => random.NextDouble() < share).Select(static row => row.Summary)];
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(2048, false)]
    [InlineData(10_000, false)]
    [InlineData(10_000, true)]
    public void The_sorter_returns_shuffled_rows_in_order_each_time(int count, bool isOutsideHeap)
    {
        var random = new Random(1);
        RowSummary[] rows = [.. Enumerable.Range(0, count).Select(at => RandomRow(random, new(at / 3, at)).Summary)];
        var sorter = new RowSorter { IsOutsideHeap = isOutsideHeap };
        foreach (RowSummary row in rows.OrderBy(_ => random.Next()))
            sorter.Add(row);

        Assert.True(rows.SequenceEqual(sorter.Sorted()));
        Assert.True(rows.SequenceEqual(sorter.TakeSorted()));
    }

    /// <summary>The smallest entry of the key index has 24 bytes, and MemoryMonitor leaves the list a 35th of what the
    /// index takes. More than that would make an upgraded member refuse writes.</summary>
    [Fact]
    public void The_list_takes_almost_nothing_from_the_heap()
    {
        const int Count = 500_000;
        IEnumerable<RowSummary> rows = Enumerable.Range(2, Count)
            .Select(static main => RowSummary.Of(new Revision(main, 0), isDelete: false, bytes: 300, (uint)main));

        long before = GC.GetAllocatedBytesForCurrentThread();
        RowList list = RowList.Empty.Append(rows);
        long allocated = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.InRange((double)allocated / Count, 0, 24.0 / 35);
        GC.Collect();
        GC.WaitForPendingFinalizers();
        Assert.True(rows.SequenceEqual(list.Read()));
    }

    [Fact]
    public void Joining_a_piece_of_gigabytes_equals_joining_its_parts()
    {
        const int PartBytes = 40_001;
        const int Parts = 200_000;
        uint stepwise = Enumerable.Range(0, Parts).Aggregate(7u, static (crc, _) => Crc32C.Join(crc, 0, PartBytes));

        Assert.Equal(stepwise, Crc32C.Join(7, 0, (long)Parts * PartBytes));
    }

    private static (RowSummary Summary, byte[] Bytes) RandomRow(Random random, Revision revision)
    {
        bool isDelete = random.Next(4) == 0;
        byte[] value = new byte[random.Next(random.Next(500) == 0 ? 100_000 : 300)];
        random.NextBytes(value);
        byte[] key = new byte[Revision.DeletionBytes];
        int keyBytes = revision.Encode(key, isDelete);
        var summary = new RowSummary(RowId.Of(revision, isDelete, value), isDelete, value.Length);
        return (summary, [.. key[..keyBytes], .. value]);
    }
}
