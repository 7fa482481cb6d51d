using Kv.Files.Pages;
using Kv.Testing;

namespace Kv.Node.Tests.Pages;

public sealed class DefragmentationWalkTests
{
    /// <summary>The zone to clear is the whole file, so pages can only move past its end. A walk in small steps must
    /// move every page, however the buckets are nested.</summary>
    [Theory]
    [Seeds(40)]
    public void One_round_moves_every_page_of_its_zone(int seed)
    {
        var random = new Random(seed);
        using var disk = new SimulatedDisk(random);
        var options = TestFiles.RandomOptions(random) with { StoreFreeList = false };
        using var file = PageFile.Open(disk, TestFiles.Path, options);
        var model = new BucketModel();
        var workload = new Workload(random);
        for (int transaction = 0; transaction < 15; transaction++)
        {
            using var write = file.BeginWrite();
            workload.Change(write.Root, model);
            write.Commit();
        }

        var nesting = new HashSet<byte[]>(KeyComparer.Instance);
        for (List<byte[]>? resume = []; resume is not null;)
        {
            // The first round finds the nested buckets for the later rounds.
            using var transaction = file.BeginDefragmentation();
            var walk = new DefragmentationWalk(transaction, DefragmentationZone.Thin, pagesMax: 8, nesting);
            resume = walk.Run(resume);
        }

        ulong end = file.Current.Meta.HighWater;
        var zone = DefragmentationZone.Stretch(new PageId(2), new PageId(end));
        file.Pool.Free.ExcludeRange(zone.From, zone.To);
        for (List<byte[]>? resume = []; resume is not null;)
        {
            using var transaction = file.BeginDefragmentation();
            resume = new DefragmentationWalk(transaction, zone, pagesMax: 8, nesting).Run(resume);
            transaction.Commit();
        }

        Assert.Empty(file.Verify().Faults);
        using var read = file.BeginRead();
        model.AssertEqual(read.Root);
        AssertAllAfter(end, read.State, read.Root);
    }

    private static void AssertAllAfter(ulong end, CommittedState state, Bucket bucket)
    {
        var root = bucket.RootPage();
        if (root.Id.Value == 0)
            return;

        AssertAllAfter(end, state, root);
        var cursor = bucket.OpenCursor();
        for (bool stands = cursor.SeekFirst(); stands; stands = cursor.Next())
        {
            if (cursor.IsBucket)
                AssertAllAfter(end, state, cursor.OpenBucket());
        }
    }

    private static void AssertAllAfter(ulong end, CommittedState state, Page page)
    {
        Assert.True(page.Id.Value >= end, $"page {page.Id} was not moved");
        for (int index = 0; !page.IsLeaf && index < page.Count; index++)
            AssertAllAfter(end, state, state.GetPage(page.Child(index)));
    }
}
