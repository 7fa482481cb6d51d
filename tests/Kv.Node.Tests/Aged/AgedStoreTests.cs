using Etcdserverpb;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Node.Tests.Store;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;
using Kv.Testing.Members;
using Kv.Tools.DataFiles;

namespace Kv.Node.Tests.Aged;

/// <summary>Counts the reads that work on an aged store takes.</summary>
public sealed class AgedStoreTests : IDisposable
{
    private static readonly PageFileOptions ReadOnly = new() { ReadOnly = true };

    private readonly AgedStore _aged = new();

    private static long ReadsInOrder => AgedStore.Bytes / CountingDisk.ReadBytesMax;

    public void Dispose() => _aged.Dispose();

    [Fact]
    public void A_walk_of_the_tree_takes_many_times_the_reads_of_a_pass()
    {
        using var file = PageFile.Open(_aged.Disk, StoreHarness.Path, ReadOnly);
        using ReadTransaction read = file.BeginRead();
        Assert.True(read.TryOpenBucket("key"u8, out Bucket keys));
        Cursor rows = keys.OpenCursor();
        for (bool isThere = rows.SeekFirst(); isThere;)
            isThere = rows.Next();

        Assert.InRange(_aged.Disk.Reads, 10 * ReadsInOrder, long.MaxValue);
    }

    [Fact]
    public void A_start_reads_the_file_once_in_order()
    {
        using var store = new StoreHarness(_aged.Disk);

        AssertPasses(1);
        Assert.Equal(AgedStore.Keys, store.Store.KeyCount);
    }

    [Fact]
    public void A_verification_reads_the_file_once_in_order()
    {
        using var file = PageFile.Open(_aged.Disk, StoreHarness.Path, ReadOnly);

        Assert.True(file.Verify().IsClean);
        AssertPasses(1);
    }

    [Fact]
    public void The_status_of_a_file_takes_one_pass()
    {
        Assert.Equal(AgedStore.Keys, SnapshotStatus.Read(_aged.Disk, StoreHarness.Path).KeyCount);
        AssertPasses(1);
    }

    [Fact]
    public void A_snapshot_is_sent_and_checked_in_one_pass()
    {
        using var file = PageFile.Open(_aged.Disk, StoreHarness.Path, ReadOnly);
        using ReadTransaction read = file.BeginRead();
        byte[] piece = new byte[64 * 1024];
        for (long offset = 0; offset < read.Bytes;)
            offset += read.ReadSnapshot(offset, piece);

        AssertPasses(1);
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    public void A_received_snapshot_is_read_once_if_its_index_has_room(bool hasRoom, int passes)
    {
        var files = new MemberFiles("/member");
        _aged.Disk.CreateDirectory(files.Snapshots);
        using var backend = Backend.Open(_aged.Disk, files.PageFile, new() { CommitLane = new ManualLane() });
        StoreParts store = TestStoreFactory.Open(backend, new ManualLane(), new NoTokens(), 1);
        long progress = 0;
        var snapshots = new SnapshotFiles(_aged.Disk, files)
        {
            HasRoom = () => hasRoom,
            OnProgress = bytes => progress += bytes,
        };
        var message = new Message { Type = MessageType.Snapshot, Snapshot = new(new EntryId(1, 1), ConfState.Empty) };

        Assert.True(snapshots.TryAdmit(message, StoreHarness.Path, out Message? admitted, out _));
        snapshots.Install(admitted.Snapshot!, store);

        AssertPasses(passes);
        Assert.Equal(passes * backend.InUseBytes, progress, tolerance: 100_000.0);
        Assert.Equal(AgedStore.Keys, store.Kv.KeyCount);
    }

    [Fact]
    public void The_periodic_check_reads_the_disk_and_the_cache_in_order()
    {
        using var file = PageFile.Open(_aged.Disk, StoreHarness.Path, new PageFileOptions());
        _aged.Disk.Reset();

        for (bool isLast = false; !isLast;)
        {
            ScrubStep step = file.TakeScrubStep();
            step.Run();
            isLast = step.IsLast;
        }

        AssertPasses(2);
    }

    [Fact]
    public void A_hash_of_the_file_ends_when_its_caller_leaves_and_holds_nothing()
    {
        using var store = new StoreHarness(_aged.Disk);
        _aged.Disk.Reset();

        Assert.Throws<OperationCanceledException>(
            () => store.Store.HashKv(0, HashSource.File, out _, new CancellationToken(canceled: true)));

        Assert.InRange(_aged.Disk.Reads, 0, 10);
        store.Put("a");
        Compact(store);
        Assert.Equal(1, store.Backend.OpenReadCount);
    }

    [Fact]
    public void A_compaction_and_a_hash_need_only_the_leaves_of_the_dropped_rows()
    {
        using var store = new StoreHarness(_aged.Disk);
        string[] keys = [.. Enumerable.Range(0, 10).Select(static number => AgedStore.KeyOf(number * 397))];
        long[] dropped = [.. keys.Select(key => store.Range(Some.Range(key)).Reply!.Kvs[0].ModRevision)];
        foreach (string key in keys)
            store.Put(key);
        store.Settle();
        store.Store.HashKv(0, HashSource.File, out KeyValueHash expected, default);
        Assert.InRange(EraseLeavesExceptNear(store, dropped), 10, 200);
        _aged.Disk.Reset();

        store.Store.HashKv(0, out KeyValueHash hash);
        Compact(store);

        Assert.Equal(expected, hash);
        Assert.Equal(expected, Assert.Single(store.Store.CompactionHashes));
        Assert.InRange(_aged.Disk.Reads, 10, 20);
        Assert.Equal(AgedStore.Keys, store.Backend.File.Rows.Read().Count());
    }

    private static void Compact(StoreHarness store)
    {
        store.Apply(new CompactionRequest { Revision = store.Store.CurrentRevision });
        store.Settle();
    }

    // Any touch of an erased leaf throws. Returns the number of leaves that are left.
    private int EraseLeavesExceptNear(StoreHarness store, long[] revisions)
    {
        var leaves = new List<(PageId Page, long First)>();
        using ReadTransaction read = store.Backend.BeginRead();
        read.RunPass(new FilePassOptions
        {
            OnPage = (page, isInline) =>
            {
                if (!isInline && page.IsLeaf && Revision.TryDecode(page.LeafKey(0), out Revision first, out _))
                    leaves.Add((page.Id, first.Main));
            },
        });
        int left = leaves.RemoveAll(leaf => revisions.Any(revision => Math.Abs(revision - leaf.First) < 15));
        using IFile file = _aged.Disk.Open(StoreHarness.Path, FileAccessMode.ReadWrite);
        foreach ((PageId page, _) in leaves)
            file.Write((long)page.Value * read.State.Meta.PageSize, new byte[PageLayout.HeaderBytes]);
        return left;
    }

    // The branches, and the first leaves of a bucket, take reads of their own.
    private void AssertPasses(int passes)
    {
        Assert.InRange(_aged.Disk.Bytes, 0.8 * passes * AgedStore.Bytes, 1.1 * passes * AgedStore.Bytes);
        Assert.InRange(_aged.Disk.Reads, 0, 2.5 * passes * ReadsInOrder);
    }
}
