using Kv.Backup;

namespace Kv.Node.Tests.Archives;

/// <summary>The cluster "a" has written the folder's first timeline, and has a mark. These tests ask whether that mark
/// concerns the cluster "e", whose timeline has no parent in the folder.</summary>
public sealed class OutdatedMarkTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(LinkKind.Restore, "b2", true, null)] // The data may be that of the successor.
    [InlineData(LinkKind.Restore, "b2", false, "b")]
    [InlineData(LinkKind.Restore, "a", true, "b")]
    [InlineData(LinkKind.Restore, "a0", true, "b")]
    [InlineData(LinkKind.Empty, "f", true, "b")]
    public async Task A_reinstalled_cluster_obeys_the_mark_unless_it_has_imported_data_since(
        LinkKind kind, string source, bool isMarkOlder, string? replacedBy)
    {
        MarkWatcher marks = await WatchAsync(parent: null, new DataLink(kind, source), isMarkOlder);

        Assert.Equal((replacedBy is not null, replacedBy), (marks.IsReplaced, marks.ReplacedBy));
    }

    /// <summary>The deleted parent may be that of a cluster which was promoted back before releases recorded that.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Only_a_newer_mark_reaches_across_a_deleted_parent(bool isMarkOlder)
    {
        MarkWatcher marks = await WatchAsync(parent: 2, new DataLink(LinkKind.Restore, "b2"), isMarkOlder);

        Assert.Equal(!isMarkOlder, marks.IsReplaced);
    }

    private static async Task<MarkWatcher> WatchAsync(int? parent, DataLink link, bool isMarkOlder)
    {
        await using var world = new ArchiveWorld(founders: 1);
        ArchiveFolder folder = world.Folder;
        DateTime began = world.Now.AddHours(isMarkOlder ? 1 : -1);
        TimelineRecord first = new(1, 1, "00000001-0000abcd", "a", "o1", null, TimelineCause.NewCluster, default)
        {
            Continues = new DataLink(LinkKind.Restore, "a0"),
        };
        TimelineRecord last = new(1, 3, "00000003-0000abcd", "e", "o2", parent, TimelineCause.NewCluster, began)
        {
            Continues = link,
        };
        await folder.CreateAsync(folder.TimelineKey(first.Number), first, Token);
        await folder.CreateAsync(folder.TimelineKey(last.Number), last, Token);
        await folder.CreateAsync(folder.ReplacedKey("a"), new ReplacementMark(1, "a") { ReplacedBy = "b" }, Token);

        var marks = new MarkWatcher(folder, world.Options with { ClusterId = "e", Owner = "o2" });
        await marks.StepAsync(progress: null, Token);
        return marks;
    }
}
