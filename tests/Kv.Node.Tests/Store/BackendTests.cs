using System.Text;
using Kv.Files.Pages;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Store;

public sealed class BackendTests
{
    /// <summary>A read finds the latest value, whether it is still in a batch or already in the page file.</summary>
    [Theory]
    [Seeds(30)]
    public void Buckets_show_what_was_put_last(int seed)
    {
        var random = new Random(seed);
        using SimulatedDisk disk = StoreHarness.MakeDisk(seed);
        using var harness = new StoreHarness(disk);
        var model = new SortedDictionary<string, string>(StringComparer.Ordinal);
        for (int step = 0; step < 100; step++)
        {
            string key = $"{random.Next(10)}";
            if (random.Next(3) == 0)
            {
                model.Remove(key);
                harness.Backend.Delete(StoreBucket.Auth, Bytes(key));
            }
            else
            {
                model[key] = $"{step}";
                harness.Backend.Put(StoreBucket.Auth, Bytes(key), Bytes($"{step}"));
            }

            if (random.Next(5) == 0)
                harness.Backend.ForceCommit();
            if (random.Next(5) == 0)
                harness.CommitLane.RunOne();
            if (random.Next(20) == 0)
                harness.Restart();
            Check(harness.Backend, model, key);
        }
    }

    [Theory]
    [InlineData(999, 0)]
    [InlineData(1000, 1)]
    public void A_large_batch_does_not_wait_for_the_batch_interval(int bytes, int commits)
    {
        using SimulatedDisk disk = StoreHarness.MakeDisk(seed: 1);
        var lane = new ManualLane();
        using var backend = Backend.Open(disk, StoreHarness.Path, new() { CommitLane = lane, EarlyCommitBytes = 1000 });
        backend.Put(StoreBucket.Meta, "k"u8, new byte[bytes - 1]);

        backend.Tick(TimeSpan.FromMilliseconds(1));

        Assert.Equal(commits, lane.Count);
    }

    [Fact]
    public void A_batch_is_committed_after_the_batch_interval()
    {
        using var harness = new StoreHarness();
        harness.Put("a");
        harness.Backend.Tick(TimeSpan.FromMilliseconds(100));
        Assert.Equal(1, harness.CommitLane.Count);
        harness.CommitLane.RunOne();

        harness.Put("b");
        harness.Backend.Tick(TimeSpan.FromMilliseconds(199));
        Assert.Equal(0, harness.CommitLane.Count);
        harness.Backend.Tick(TimeSpan.FromMilliseconds(200));
        Assert.Equal(1, harness.CommitLane.Count);
        harness.CommitLane.RunOne();

        harness.Backend.Tick(TimeSpan.FromMilliseconds(400));
        Assert.Equal(0, harness.CommitLane.Count);
    }

    [Fact]
    public void A_batch_is_committed_when_it_is_large()
    {
        using var harness = new StoreHarness(); // its batch limit is 100 operations
        for (int number = 0; number < 100; number++)
            harness.Put($"{number}");
        Assert.Equal(1, harness.CommitLane.Count);
    }

    /// <summary>While one batch is being written and another is queued, the current batch keeps growing.</summary>
    [Fact]
    public void Batches_do_not_pile_up()
    {
        using var harness = new StoreHarness();
        for (int number = 0; number < 1000; number++)
            harness.Put($"{number}");
        Assert.Equal(2, harness.CommitLane.Count);
        harness.CommitLane.RunOne();
        harness.Put("more");
        Assert.Equal(2, harness.CommitLane.Count);
    }

    /// <summary>Commit requests that arrive during a slow commit, for example from Hash calls, must share the next
    /// commit. A row's location has too few bits to distinguish hundreds of pending batches.</summary>
    [Fact]
    public void Requested_commits_are_coalesced()
    {
        const int Wanted = 300;
        using var harness = new StoreHarness();
        int reported = 0;
        for (int number = 0; number < Wanted; number++)
        {
            harness.Backend.ForceCommit(() => reported++);
            harness.Put("a", $"{number}");
            Assert.Equal(
                KvError.None, harness.Apply(new Etcdserverpb.CompactionRequest { Revision = number + 2 }).Error);
        }

        Assert.InRange(harness.CommitLane.Count, 1, 100);
        Assert.Equal("299", Assert.Single(harness.Range(Some.Range("a")).Reply!.Kvs).Value.ToStringUtf8());
        harness.Settle();
        Assert.Equal(Wanted, reported);
        Assert.Equal(Wanted, (int)IndexInFile(harness.Backend) / 2);
        Assert.Equal(Wanted + 1, harness.Store.CompactRevision);
    }

    [Fact]
    public void An_entry_is_never_split_across_commits()
    {
        using var harness = new StoreHarness();
        for (int number = 0; number < 99; number++)
            harness.Put($"{number}");
        harness.Apply(Some.Txn(Some.Puts(50)));
        while (harness.CommitLane.RunOne())
        {
        }

        Assert.Equal(100UL, IndexInFile(harness.Backend));
        using ReadTransaction read = harness.Backend.BeginRead();
        read.TryOpenBucket("key"u8, out Bucket keys);
        byte[] last = new byte[Revision.EncodedBytes];
        new Revision(101, 49).Encode(last, isDelete: false);
        Assert.True(keys.TryGet(last, out _));
    }

    /// <summary>The apply lane blocks while too much data is uncommitted, and resumes as soon as the commit lane
    /// catches up.</summary>
    [Fact]
    public void Applying_waits_when_committing_is_far_behind()
    {
        using SimulatedDisk disk = StoreHarness.MakeDisk(1);
        using var lane = new TestLane();
        using var backend = Backend.Open(disk, StoreHarness.Path, new BackendOptions
        {
            CommitLane = lane,
            BatchOperationsMax = 1,
            PendingBytesMax = 10_000,
            Pages = new PageFileOptions { GrowBytes = 1 << 16, ReservedBytes = 1 << 26 },
        });
        using var release = new ManualResetEventSlim();
        lane.Post(release.Wait);
        ulong applied = 0;
        var applier = new Thread(() =>
        {
            for (ulong index = 1; index <= 100; index++)
            {
                backend.Put(StoreBucket.Auth, "key"u8, new byte[1000]);
                backend.SetConsistentIndex(index, term: 1);
                Volatile.Write(ref applied, index);
            }
        });
        applier.Start();
        Assert.True(SpinWait.SpinUntil(() => Volatile.Read(ref applied) > 0, Eventually.Deadline));
        Assert.False(applier.Join(TimeSpan.FromMilliseconds(50)));
        Assert.InRange(Volatile.Read(ref applied), 1UL, 20UL);

        release.Set();
        Assert.True(applier.Join(Eventually.Deadline));
        backend.ForceCommit();
        lane.Drain(Eventually.Deadline);
        Assert.Null(lane.Fault);
        Assert.Equal(100UL, IndexInFile(backend));
    }

    /// <summary>The backend's own read transaction must not pin the pages that are being released.</summary>
    [Fact]
    public void The_file_gets_shorter_when_asked()
    {
        using var harness = new StoreHarness();
        for (int number = 0; number < 300; number++)
            harness.Put("key", new string('x', 5000));
        harness.Apply(new Etcdserverpb.CompactionRequest { Revision = harness.Store.CurrentRevision });
        harness.Settle();
        long before = harness.Backend.FileBytes;

        DefragmentationProgress progress = DefragmentationProgress.Going;
        for (int step = 0; step < 1000 && progress != DefragmentationProgress.Done; step++)
        {
            harness.Backend.ShrinkFile(100, done => progress = done.Progress);
            harness.CommitLane.RunOne();
        }

        Assert.Equal(DefragmentationProgress.Done, progress);
        Assert.InRange(harness.Backend.FileBytes, 1, before / 4);
        Assert.Empty(harness.Backend.File.Pages.Verify().Faults);
    }

    private static void Check(Backend backend, SortedDictionary<string, string> model, string key)
    {
        bool isThere = backend.TryGet(StoreBucket.Auth, Bytes(key), out byte[] value);
        Assert.Equal(model.GetValueOrDefault(key), isThere ? Encoding.ASCII.GetString(value) : null);
        var all = new List<KeyValuePair<string, string>>();
        backend.ForEach(StoreBucket.Auth, (found, content) =>
            all.Add(new(Encoding.ASCII.GetString(found), Encoding.ASCII.GetString(content))));
        Assert.Equal(model, all);
    }

    private static ulong IndexInFile(Backend backend)
    {
        using ReadTransaction read = backend.BeginRead();
        read.TryOpenBucket("meta"u8, out Bucket meta);
        meta.TryGet("consistent_index"u8, out ReadOnlySpan<byte> value);
        return System.Buffers.Binary.BinaryPrimitives.ReadUInt64BigEndian(value);
    }

    private static byte[] Bytes(string text) => Encoding.ASCII.GetBytes(text);
}
