using Kv.Backup;

namespace Kv.Node.Tests.Archives;

/// <summary>The questions about a history stay cheap if an archive has many timelines. The tests measure the work by
/// the allocated memory, because that does not depend on the machine's load.</summary>
public sealed class LongHistoryTests
{
    private const int Count = 400;

    /// <summary>What one look at every timeline may allocate.</summary>
    private const long PassBytesMax = Count * 4096;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_lineage_of_a_timeline_takes_one_pass_and_its_later_lives_take_one_each()
    {
        await using var world = new ArchiveWorld(founders: 1);
        TimelineRecord[] records = [.. Enumerable.Range(1, Count).Select(RestoredTimeline)];
        foreach (TimelineRecord record in records)
            await world.Folder.CreateAsync(world.Folder.TimelineKey(record.Number), record, Token);
        var history = new DataHistory(await ArchiveContents.ReadAsync(world.Folder, Token));

        MustAllocateAtMost(PassBytesMax, () => Assert.Equal(Count, history.LineageOf(records[^1]).Lives.Count));
        MustAllocateAtMost(Count * PassBytesMax, () => Assert.Equal(Count - 1, history.LaterLivesOf(records[0]).Count));
    }

    private static TimelineRecord RestoredTimeline(int number)
    {
        int? parent = number == 1 ? null : number - 1;
        return new(1, number, $"{number:d8}-0000abcd", $"{number:x}", "demo", parent, TimelineCause.NewCluster, default)
        {
            Continues = parent is null ? null : new DataLink(LinkKind.Restore, $"{parent:x}") { Timeline = parent },
        };
    }

    private static void MustAllocateAtMost(long bytes, Action work)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        work();
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, bytes);
    }
}
