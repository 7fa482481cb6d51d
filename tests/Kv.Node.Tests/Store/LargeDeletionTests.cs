using Etcdserverpb;
using Google.Protobuf;
using Kv.Files.Pages;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Store;

public sealed class LargeDeletionTests
{
    [Fact]
    public void A_deletion_allocates_no_more_than_its_estimate()
    {
        using var harness = new StoreHarness();
        harness.Apply(Some.Txn(Some.Puts(50_000)));
        DeleteRangeRequest delete = Some.Delete("key", "kez");
        var cost = RequestCost.OfDelete(harness.Store, delete.ToByteArray(), int.MaxValue);

        long before = GC.GetAllocatedBytesForCurrentThread();
        harness.Apply(delete);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, cost.DeletionBytes / 2, cost.DeletionBytes);
    }

    [Fact]
    public void Each_deletion_of_a_transaction_counts_only_the_keys_that_are_left()
    {
        using var harness = new StoreHarness();
        harness.Apply(Some.Txn(Some.Puts(1000)));
        harness.Put("z");
        (string Key, string End)[] ranges =
            [("kez", "key"), ("key", "kez"), ("key", "kez"), ("key", "\0"), ("a", "\0")];

        (_, IMessage? reply) = harness.Apply(Some.Txn(ranges.Select(each => Some.Op(Some.Delete(each.Key, each.End)))));

        Assert.Equal([0, 1000, 0, 1, 0], ((TxnResponse)reply!).Responses.Select(op => op.ResponseDeleteRange.Deleted));
    }

    [Theory]
    [InlineData(5, 3, 2, 4, 6)]
    [InlineData(1L << 36, 0, 1, 1, (1L << 36) + 1)]
    [InlineData(5, 1 << 22, 5, 1, 6)]
    [InlineData(5, 0, 2, 1 << 28, 6)]
    [InlineData(5, 0, 2, 2, 1L << 42)]
    [InlineData(1L << 35, (1 << 22) - 1, 1, (1 << 28) - 1, (1L << 35) + (1L << 41) - 1)]
    public void A_deleted_put_is_readable_whatever_its_numbers(
        long main, int sub, long created, long version, long deleted)
    {
        var index = new KeyIndex();
        var put = new KeyState(new Revision(main, sub), created, version);
        index.Put("k"u8, put);
        index.Delete("k"u8, new Revision(deleted, 0));
        Assert.True(index.TryGet("k"u8, deleted - 1, out KeyState found));
        Assert.Equal(put, found);

        index.Put("k"u8, new Revision(deleted + 1, 0));
        Assert.False(index.TryGet("k"u8, deleted, out _));
        Assert.True(index.TryGet("k"u8, main, out found));
        Assert.Equal(put, found);
    }

    [Fact]
    public void A_transaction_that_is_flushed_in_parts_commits_all_or_nothing()
    {
        var outcomes = new HashSet<int>();
        for (int crashAt = 1; !outcomes.Contains(900); crashAt++)
        {
            Assert.InRange(crashAt, 1, 200);
            using SimulatedDisk disk = StoreHarness.MakeDisk(crashAt);
            var options = new PageFileOptions { GrowBytes = 1 << 12, ReservedBytes = 1 << 16 };
            using (var file = PageFile.Open(disk, StoreHarness.Path, options))
            {
                WriteParts(file, first: 0, parts: 1);
                disk.CrashAtOperation = disk.OperationCount + crashAt;
                Exception? crash = Record.Exception(() => WriteParts(file, first: 1, parts: 2));
                Assert.True(crash is null or SimulatedCrashException, $"{crash}");
                disk.Crash();
            }

            using var reopened = PageFile.Open(disk, StoreHarness.Path, options);
            outcomes.Add(CountKeys(reopened));
        }

        Assert.Equal([300, 900], outcomes.Order());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(7)]
    public void A_large_keys_only_range_holds_no_more_than_a_full_one(long lease)
    {
        using var harness = new StoreHarness();
        harness.Leases.Known.Add(7);
        harness.Apply(Some.Txn(Enumerable.Range(0, 2000).Select(n => Some.Op(Some.Put($"{n:d200}", "v", lease)))));
        harness.Restart();
        harness.Put("pending", "v");
        var range = new RangeRequest { Key = "0".Bytes(), RangeEnd = "\0".Bytes(), KeysOnly = true };
        RangeResponse? built = harness.Range(range).Reply;
        Assert.Equal(2000, built!.Kvs.Count(each => each.Lease == lease && each.Value.IsEmpty && each.Key.Length > 9));

        harness.Store.AnswerBytesMax = 16 * 1024;
        Assert.Equal(built, harness.Range(range).Reply);
        using RangeReply reply = harness.Store.Range(range.ToByteArray(), StoreHarness.Header);
        Assert.InRange(reply.HeldBytes, 0, (2048 * 16) + 2048);
    }

    private static void WriteParts(PageFile file, int first, int parts)
    {
        using WriteTransaction write = file.BeginWrite();
        for (int part = first; part < first + parts; part++)
        {
            WriteBucket bucket = write.CreateBucketIfMissing("b"u8);
            for (int number = 0; number < 300; number++)
                bucket.Put($"{part}-{number:d3}".Bytes().Span, new byte[100]);
            write.Flush();
        }

        write.Commit();
        Assert.Empty(file.Verify().Faults);
    }

    private static int CountKeys(PageFile file)
    {
        Assert.Empty(file.Verify().Faults);
        using ReadTransaction read = file.BeginRead();
        Assert.True(read.TryOpenBucket("b"u8, out Bucket bucket));
        Cursor cursor = bucket.OpenCursor();
        int count = 0;
        for (bool isThere = cursor.Seek("0"u8); isThere; isThere = cursor.Next())
            count++;
        return count;
    }
}
