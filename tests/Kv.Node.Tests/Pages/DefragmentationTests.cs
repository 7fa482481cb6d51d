using System.Buffers.Binary;
using Kv.Files.Pages;
using Kv.Testing;

namespace Kv.Node.Tests.Pages;

public sealed class DefragmentationTests
{
    private static readonly PageFileOptions Options = new() { GrowBytes = 1 << 16 };

    /// <summary>Writes values of all sizes and deletes most of them. However fragmented the file is, it must shrink to
    /// little more than the remaining data.</summary>
    [Theory]
    [InlineData(1, 200)]
    [InlineData(2, 2_000)]
    [InlineData(3, 20_000)]
    [InlineData(4, 200_000)]
    public void The_file_becomes_as_short_as_its_content(int seed, int valueBytesMax)
    {
        var random = new Random(seed);
        using var disk = new SimulatedDisk(random);
        using var file = PageFile.Open(disk, TestFiles.Path, Options);
        var model = new BucketModel();
        Fill(file, model, random, bytes: 3_000_000, valueBytesMax);
        DeleteAll(file, model, _ => random.Next(10) < 7);

        long before = file.FileBytes;
        Defragment(file);
        AssertHolds(file, model);

        Assert.InRange(file.FileBytes, 0, before / 2);
        Assert.InRange(file.FileBytes, 0, (file.InUseBytes * 5 / 4) + 100_000);
        using var raw = disk.Open(TestFiles.Path, Kv.Files.FileAccessMode.Read);
        Assert.Equal(file.FileBytes, raw.Length);

        // A second compaction finds almost nothing to do.
        Assert.InRange(DefragmentCounting(file), 0, 10);
    }

    /// <summary>After some deletions among large values, most free runs are shorter than the leaves.</summary>
    [Theory]
    [InlineData(60_000_000, 16_000)]
    [InlineData(3_000_000, 200_000)]
    public void Scattered_free_pages_are_gathered_without_room_for_a_copy(int bytes, int valueBytesMax)
    {
        var random = new Random(1);
        using var disk = new SimulatedDisk(random);
        using var file = PageFile.Open(disk, TestFiles.Path, Options);
        var model = new BucketModel();
        Fill(file, model, random, bytes, valueBytesMax);
        for (int compaction = 0; compaction < 5; compaction++)
            DeleteAll(file, model, _ => random.Next(100) < 8);
        (long before, long movedPages) = (file.FileBytes, 0);

        for (var step = default(DefragmentationStep); step.Progress != DefragmentationProgress.Done;)
        {
            step = file.DefragmentSome(256);
            movedPages += step.MovedPages;
            Assert.InRange(file.FileBytes, 0, before + 100_000 + (4 * valueBytesMax));
            Assert.InRange(movedPages * 4096, 0, 2 * before);
        }

        AssertHolds(file, model);
        Assert.InRange(file.FileBytes, 0, (file.InUseBytes * 105 / 100) + 200_000);
    }

    [Fact]
    public void The_file_is_truncated_in_small_steps_and_survives_a_crash_between_them()
    {
        var random = new Random(1);
        using var disk = new SimulatedDisk(random);
        PageFileOptions options = Options with { ShrinkBytes = 1 << 16 };
        var model = new BucketModel();
        using (var file = PageFile.Open(disk, TestFiles.Path, options))
        {
            Fill(file, model, random, bytes: 3_000_000, valueBytesMax: 2000);
            DeleteAll(file, model, _ => random.Next(10) < 9);
            using var raw = disk.Open(TestFiles.Path, Kv.Files.FileAccessMode.Read);
            for (int step = 0, cuts = 0; cuts < 10; step++)
            {
                Assert.InRange(step, 0, 1000);
                long before = raw.Length;
                Assert.Equal(DefragmentationProgress.Going, file.DefragmentSome(64).Progress);
                Assert.InRange(before - raw.Length, long.MinValue, options.ShrinkBytes);
                if (raw.Length >= before)
                    continue;
                using var write = file.BeginWrite();
                PutMany(write.Root, model, $"cut{cuts++}", 20);
                write.Commit();
            }
        }

        disk.Crash();
        using var reopened = PageFile.Open(disk, TestFiles.Path, options);
        AssertHolds(reopened, model);
    }

    [Fact]
    public void Nested_buckets_are_moved_too()
    {
        using var disk = new SimulatedDisk(new Random(1));
        var file = PageFile.Open(disk, TestFiles.Path, Options);
        var model = new BucketModel();
        using (var write = file.BeginWrite())
        {
            PutMany(write.Root, model, "gone", 2000);
            write.Commit();
        }

        using (var write = file.BeginWrite())
        {
            var outer = write.CreateBucketIfMissing("outer"u8);
            var outerModel = new BucketModel();
            model.Buckets.Add("outer"u8.ToArray(), outerModel);
            PutMany(outer, outerModel, "a", 500);
            PutMany(outer, outerModel, "z", 500);
            write.Commit();
        }

        DeleteBucket(file, model, "gone"u8.ToArray());
        for (int life = 0; life < 2; life++)
        {
            Defragment(file);
            AssertHolds(file, model);
            Assert.InRange(file.FileBytes, 0, file.InUseBytes + 200_000);
            file.Dispose();
            file = PageFile.Open(disk, TestFiles.Path, Options);
        }

        file.Dispose();
    }

    /// <summary>Between compaction steps, the test writes data and opens and closes readers.</summary>
    [Theory]
    [Seeds(6)]
    public void Reads_and_writes_continue_during_defragmentation(int seed)
    {
        var random = new Random(seed);
        using var disk = new SimulatedDisk(random);
        using var file = PageFile.Open(disk, TestFiles.Path, Options with { StoreFreeList = seed % 2 == 0 });
        var model = new BucketModel();
        Fill(file, model, random, bytes: 1_500_000, valueBytesMax: 10_000);
        DeleteAll(file, model, _ => random.Next(10) < 7);
        long before = file.FileBytes;

        var workload = new Workload(random);
        var readers = new Queue<(ReadTransaction Reader, BucketModel Model)>();
        var progress = DefragmentationProgress.Going;
        for (int step = 0; progress != DefragmentationProgress.Done && step < 2000; step++)
        {
            progress = file.DefragmentSome(64).Progress;
            if (step % 4 == 0 && step < 100)
            {
                readers.Enqueue((file.BeginRead(), model.Clone()));
                using var write = file.BeginWrite();
                workload.Change(write.CreateBucketIfMissing("other"u8), Inner(model, "other"u8.ToArray()));
                write.Commit();
            }

            if (progress == DefragmentationProgress.WaitingForReaders || readers.Count > 3)
                CheckAndEnd(readers.Dequeue());
            if (step % 10 == 0)
                Assert.Empty(file.Verify().Faults);
        }

        while (readers.Count > 0)
            CheckAndEnd(readers.Dequeue());
        Defragment(file);
        AssertHolds(file, model);
        Assert.InRange(file.FileBytes, 0, Math.Max(before / 2, file.InUseBytes * 5 / 4));
    }

    [Fact]
    public void An_old_reader_delays_truncation()
    {
        using var disk = new SimulatedDisk(new Random(1));
        using var file = PageFile.Open(disk, TestFiles.Path, Options);
        var model = new BucketModel();
        Fill(file, model, new Random(1), bytes: 1_000_000, valueBytesMax: 1000);
        var reader = file.BeginRead();
        var seen = model.Clone();
        DeleteAll(file, model, _ => true);

        var step = default(DefragmentationStep);
        for (int count = 0; count < 100 && step.Progress == DefragmentationProgress.Going; count++)
            step = file.DefragmentSome(1000);
        Assert.Equal(DefragmentationProgress.WaitingForReaders, step.Progress);
        seen.AssertEqual(reader.Root);
        reader.Dispose();

        Defragment(file);
        Assert.InRange(file.FileBytes, 0, 40 * 4096);
        AssertHolds(file, model);
    }

    /// <summary>A snapshot includes all pages that existed when it began, even free pages at the end of the file.
    /// </summary>
    [Fact]
    public void A_running_snapshot_delays_truncation()
    {
        using var disk = new SimulatedDisk(new Random(1));
        using var file = PageFile.Open(disk, TestFiles.Path, Options);
        var model = new BucketModel();
        Fill(file, model, new Random(1), bytes: 1_000_000, valueBytesMax: 1000);
        DeleteAll(file, model, _ => true);
        for (int count = 0; count < 3; count++)
            file.BeginWrite().Commit();

        var snapshot = file.BeginRead();
        for (int count = 0; count < 100; count++)
            file.DefragmentSome(1000);
        Assert.InRange(file.FileBytes, 0, snapshot.Bytes / 10);
        byte[] bytes = new byte[snapshot.Bytes];
        Assert.Equal(bytes.Length, snapshot.ReadSnapshot(0, bytes));
        snapshot.Dispose();

        Defragment(file);
        using var raw = disk.Open(TestFiles.Path, Kv.Files.FileAccessMode.Read);
        Assert.Equal(file.FileBytes, raw.Length);
    }

    private static void Defragment(PageFile file) => Assert.InRange(DefragmentCounting(file), 0, int.MaxValue);

    private static int DefragmentCounting(PageFile file)
    {
        int moved = 0;
        for (int count = 0; count < 5000; count++)
        {
            var step = file.DefragmentSome(100);
            moved += step.MovedPages;
            if (step.Progress == DefragmentationProgress.Done)
                return moved;
            Assert.Equal(DefragmentationProgress.Going, step.Progress);
        }

        Assert.Fail("The compaction does not come to an end.");
        return moved;
    }

    private static void AssertHolds(PageFile file, BucketModel model)
    {
        Assert.Empty(file.Verify().Faults);
        using var read = file.BeginRead();
        model.AssertEqual(read.Root);
    }

    private static void CheckAndEnd((ReadTransaction Reader, BucketModel Model) pair)
    {
        pair.Model.AssertEqual(pair.Reader.Root);
        pair.Reader.Dispose();
    }

    private static BucketModel Inner(BucketModel model, byte[] name)
    {
        if (!model.Buckets.TryGetValue(name, out var inner))
            model.Buckets.Add(name, inner = new BucketModel());
        return inner;
    }

    private static void Fill(PageFile file, BucketModel model, Random random, long bytes, int valueBytesMax)
    {
        var inner = Inner(model, "key"u8.ToArray());
        long revision = 0;
        while (bytes > 0)
        {
            using var write = file.BeginWrite();
            var bucket = write.CreateBucketIfMissing("key"u8);
            bucket.FillPercent = 0.9;
            for (int count = 0; count < 200 && bytes > 0; count++)
            {
                byte[] key = new byte[17];
                BinaryPrimitives.WriteInt64BigEndian(key, ++revision);
                byte[] value = new byte[random.Next(random.Next(valueBytesMax) + 1)];
                random.NextBytes(value);
                bucket.Put(key, value);
                inner.Values.Add(key, value);
                bytes -= value.Length + 50;
            }

            write.Commit();
        }
    }

    private static void DeleteAll(PageFile file, BucketModel model, Predicate<byte[]> isDeleted)
    {
        var inner = Inner(model, "key"u8.ToArray());
        foreach (byte[][] batch in inner.Values.Keys.Where(key => isDeleted(key)).ToArray().Chunk(500))
        {
            using var write = file.BeginWrite();
            var bucket = write.CreateBucketIfMissing("key"u8);
            foreach (byte[] key in batch)
            {
                Assert.True(bucket.Delete(key));
                inner.Values.Remove(key);
            }

            write.Commit();
        }
    }

    private static void PutMany(WriteBucket parent, BucketModel parentModel, string name, int count)
    {
        byte[] nameBytes = System.Text.Encoding.ASCII.GetBytes(name);
        var bucket = parent.CreateBucketIfMissing(nameBytes);
        var model = Inner(parentModel, nameBytes);
        for (int index = 0; index < count; index++)
        {
            byte[] key = BitConverter.GetBytes(index * 7919);
            bucket.Put(key, new byte[300]);
            model.Values[key] = new byte[300];
        }
    }

    private static void DeleteBucket(PageFile file, BucketModel model, byte[] name)
    {
        using var write = file.BeginWrite();
        Assert.True(write.DeleteBucket(name));
        model.Buckets.Remove(name);
        write.Commit();
    }
}
