using Google.Protobuf;
using Kv.Files;
using Kv.Store;
using Kv.Tools.DataFiles;
using Mvccpb;

namespace Kv.Node.Tests.Cli;

public sealed class HistorySummaryTests
{
    [Fact]
    public void The_newest_row_of_a_key_counts_in_any_order()
    {
        var summary = new HistorySummary();

        Add(summary, 5, RowOf("deleted"), isDelete: true);
        Add(summary, 2, RowOf("deleted"));
        Add(summary, 3, RowOf("recreated"), isDelete: true);
        Add(summary, 4, RowOf("recreated"));

        Assert.Equal((1, 5), (summary.LiveKeyCount, summary.LastRevision));
    }

    [Fact]
    public void Values_are_not_copied()
    {
        const int ValueBytes = 1 << 20;
        byte[] row = RowOf("key", ValueBytes);
        var summary = new HistorySummary();
        Add(summary, 2, row);

        long before = GC.GetAllocatedBytesForCurrentThread();
        Add(summary, 3, row);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, ValueBytes / 100);
    }

    [Fact]
    public void A_truncated_row_is_damage() =>
        Assert.Throws<CorruptDataException>(() => Add(new HistorySummary(), 2, RowOf("key")[..^1]));

    private static byte[] RowOf(string name, int valueBytes = 10) =>
        new KeyValue { Key = ByteString.CopyFromUtf8(name), Value = ByteString.CopyFrom(new byte[valueBytes]) }
            .ToByteArray();

    private static void Add(HistorySummary summary, long revision, byte[] row, bool isDelete = false)
    {
        Span<byte> key = stackalloc byte[Revision.DeletionBytes];
        summary.Add(key[..new Revision(revision, Sub: 0).Encode(key, isDelete)], row, term: 0);
    }
}
