using Kv.Files.Pages;
using Kv.Testing;

namespace Kv.Node.Tests.Pages;

/// <summary>Simulates a power failure at each disk operation in turn, losing an arbitrary part of the unsynced data.
/// The file must then be valid and hold either the last completed commit or the interrupted one.</summary>
public sealed class PageFileCrashTests
{
    private const int TransactionCount = 5;

    [Theory]
    [Seeds(4)]
    public void A_crash_at_any_moment_leaves_the_last_commit(int seed) => CrashAtEach(seed, compactAlways: false);

    [Theory]
    [Seeds(3)]
    public void A_crash_while_compacting_loses_nothing(int seed) => CrashAtEach(seed, compactAlways: true);

    /// <summary>Both meta pages must always point to a complete tree, even after a power failure during a commit. So a
    /// commit must not reuse pages that the older meta page still references.</summary>
    [Theory]
    [Seeds(30)]
    public void The_newest_meta_page_may_be_lost_too(int seed)
    {
        var random = new Random(seed);
        using var disk = new SimulatedDisk(random);
        var options = TestFiles.RandomOptions(random) with { StoreFreeList = false };
        var models = new List<BucketModel> { new() };
        var workload = new Workload(random);
        var file = PageFile.Open(disk, TestFiles.Path, options);
        for (int transaction = 0; transaction < TransactionCount; transaction++)
        {
            models.Add(Change(file, workload, models[^1]));
            if (random.Next(2) == 0)
                file.DefragmentSome(random.Next(1, 100));
        }

        // The last commit is partly written, and its meta page is not written at all.
        disk.CrashAtOperation = disk.OperationCount + random.Next(1, 3);
        try
        {
            Change(file, workload, models[^1]);
        }
        catch (SimulatedCrashException)
        {
            // The expected crash.
        }

        disk.Crash();
        int newest = NewestSlot(disk, options);
        using (var raw = disk.Open(TestFiles.Path, Kv.Files.FileAccessMode.ReadWrite))
            raw.Write((newest * (long)options.PageSize) + 20, [0xff, 0xff, 0xff, 0xff]);
        file.Dispose();

        using var reopened = PageFile.Open(disk, TestFiles.Path, options);
        Assert.All(reopened.Verify().Faults, fault => Assert.True(fault.Page.Value < 2));
        using var read = reopened.BeginRead();
        Assert.True(Matches(models[^2], read.Root) || Matches(models[^1], read.Root));
    }

    /// <summary>A process that dies during a commit can leave a meta page that is in the page cache but not on disk.
    /// The next process must sync it before reusing the previous tree's pages, or a power failure would corrupt the
    /// file.</summary>
    [Theory]
    [Seeds(150)]
    public void Opening_syncs_data_that_was_only_in_the_OS_cache(int seed)
    {
        var random = new Random(seed);
        using var disk = new SimulatedDisk(random);
        var options = TestFiles.RandomOptions(random);
        var workload = new Workload(random);
        var before = new BucketModel();
        var file = PageFile.Open(disk, TestFiles.Path, options);
        for (int transaction = 0; transaction < TransactionCount; transaction++)
            before = Change(file, workload, before);

        disk.FailAtOperation = disk.OperationCount + random.Next(1, 10);
        var after = before.Clone();
        TryChange(file, workload, after);
        file.Dispose();
        disk.FailAtOperation = null;

        file = PageFile.Open(disk, TestFiles.Path, options);
        var found = Found(file, before, after);
        var next = found.Clone();
        disk.CrashAtOperation = disk.OperationCount + random.Next(1, 10);
        TryChange(file, workload, next);
        disk.Crash();
        file.Dispose();

        using var reopened = PageFile.Open(disk, TestFiles.Path, options);
        Assert.Empty(reopened.Verify().Faults);
        Found(reopened, found, next);
    }

    private static void CrashAtEach(int seed, bool compactAlways)
    {
        for (long crashAt = 1; ; crashAt++)
        {
            var random = new Random(seed);
            using var disk = new SimulatedDisk(new Random(HashCode.Combine(seed, (int)crashAt)));
            disk.CrashAtOperation = crashAt;
            var options = TestFiles.RandomOptions(random);
            var run = new Run(disk, options, random);
            bool hasCrashed = run.Play(compactAlways);

            disk.Crash();
            run.File?.Dispose();
            using (var file = PageFile.Open(disk, TestFiles.Path, options))
            {
                Assert.Empty(file.Verify().Faults);
                using var read = file.BeginRead();
                Assert.True(Matches(run.Before, read.Root) || Matches(run.After, read.Root), $"crash at {crashAt}");

                // The file must still be usable.
                run.CheckFurther(file, Matches(run.After, read.Root) ? run.After : run.Before);
            }

            if (!hasCrashed)
                return;
        }
    }

    private static BucketModel Change(PageFile file, Workload workload, BucketModel model)
    {
        var changed = model.Clone();
        using var write = file.BeginWrite();
        workload.Change(write.Root, changed);
        write.Commit();
        return changed;
    }

    // Always changes the model. The file changes only if the commit does not fail.
    private static void TryChange(PageFile file, Workload workload, BucketModel model)
    {
        try
        {
            using var write = file.BeginWrite();
            workload.Change(write.Root, model);
            write.Commit();
        }
        catch (Exception end) when (end is IOException or SimulatedCrashException)
        {
            // The injected failure.
        }
    }

    private static BucketModel Found(PageFile file, BucketModel before, BucketModel after)
    {
        using var read = file.BeginRead();
        if (Matches(after, read.Root))
            return after;
        Assert.True(Matches(before, read.Root));
        return before;
    }

    private static bool Matches(BucketModel model, Bucket bucket)
    {
        try
        {
            model.AssertEqual(bucket);
            return true;
        }
        catch (Xunit.Sdk.XunitException)
        {
            return false;
        }
    }

    private static int NewestSlot(SimulatedDisk disk, PageFileOptions options)
    {
        using var file = PageFile.Open(disk, TestFiles.Path, options with { ReadOnly = true });
        using var read = file.BeginRead();
        return (int)(read.Id % 2);
    }

    /// <summary>Runs a series of transactions and tracks which states may be on disk.</summary>
    private sealed class Run(SimulatedDisk disk, PageFileOptions options, Random random)
    {
        private readonly Workload _workload = new(random);

        public PageFile? File { get; private set; }

        public BucketModel Before { get; private set; } = new();

        public BucketModel After { get; private set; } = new();

        public bool Play(bool compactAlways)
        {
            try
            {
                File = PageFile.Open(disk, TestFiles.Path, options);
                for (int transaction = 0; transaction < TransactionCount; transaction++)
                {
                    Change(File);
                    if (compactAlways)
                        CompactWholly(File);
                    else if (random.Next(2) == 0)
                        File.DefragmentSome(random.Next(1, 100));
                }

                return false;
            }
            catch (SimulatedCrashException)
            {
                return true;
            }
        }

        public void CheckFurther(PageFile file, BucketModel found)
        {
            Before = found;
            Change(file);
            CompactWholly(file);
            Assert.Empty(file.Verify().Faults);
            using var read = file.BeginRead();
            After.AssertEqual(read.Root);
        }

        private void Change(PageFile file)
        {
            After = Before.Clone();
            using var write = file.BeginWrite();
            _workload.Change(write.Root, After);
            write.Commit();
            Before = After;
        }

        private static void CompactWholly(PageFile file)
        {
            for (int step = 0; step < 1000; step++)
            {
                if (file.DefragmentSome(64).Progress != DefragmentationProgress.Going)
                    return;
            }

            Assert.Fail("The compaction does not come to an end.");
        }
    }
}
