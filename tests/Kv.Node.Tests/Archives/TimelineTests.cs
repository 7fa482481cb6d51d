using System.Text;
using System.Text.Json.Nodes;
using Kv.Backup;
using Kv.Primitives;

namespace Kv.Node.Tests.Archives;

/// <summary>Tests the timelines after a restore that raises the revision, and how timelines are shown.</summary>
public sealed class TimelineTests
{
    private const long Min = 60_000_000_000_000;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1, 0)]
    [InlineData(3, 0)]
    [InlineData(3, 1)]
    [InlineData(3, 30)]
    public async Task A_quorum_recovery_that_raises_the_revision_is_no_gap(int founders, int lacking)
    {
        await using var world = new ArchiveWorld(founders);
        ArchivedCluster cluster = world.Cluster;
        await world.CatchUpAsync();
        ulong survivor = (cluster.Stepped.Followers.FirstOrDefault() ?? cluster.Leader!).Id.Value;
        if (lacking > 0)
            cluster.Stepped.Kill(survivor);
        for (int put = 0; put < lacking; put++)
            cluster.Put("k");
        await world.CatchUpAsync();
        cluster.Put("not archived yet");

        cluster.Force(survivor, Min);
        cluster.Put("k");
        await world.CatchUpAsync();

        TimelineRecord timeline = world.Progress!.Timeline;
        Assert.Equal((2, 1, TimelineCause.QuorumRecovery), (timeline.Number, timeline.Parent, timeline.Cause));
        Assert.Equal(Math.Max(2, 1 + lacking), (await world.RestoreAsync(new() { Timeline = 1 })).Revision);
        Assert.Equal(Min + 1, (await world.RestoreAsync(new RestoreTarget())).Revision);
    }

    [Theory]
    [InlineData(3, 1003)]
    [InlineData(4, 4)]
    [InlineData(Min, Min)]
    public async Task A_minimum_counts_only_above_the_highest_archived_revision(long min, long revision)
    {
        await using var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();
        world.Cluster.Put("k");
        world.Cluster.Put("k");
        await world.CatchUpAsync();

        await world.RestoreInPlaceAsync(new RestoreTarget { Revision = 1 }, min);

        Assert.Equal((revision, revision), (world.Cluster.Revision, world.Cluster.Leader!.Store.Kv.CompactRevision));
    }

    [Fact]
    public async Task The_status_and_an_error_show_the_newest_timelines()
    {
        await using var world = new ArchiveWorld(founders: 1);
        var list = new TimelineList(world.Folder);
        await world.CatchUpAsync();
        for (int recovery = 1; recovery < 30; recovery++)
        {
            await list.StepAsync(world.Progress, trimCount: 0, Token);
            world.Cluster.Force(1, Min + (10 * recovery));
            await world.CatchUpAsync();
        }

        await list.StepAsync(world.Progress, trimCount: 0, Token);
        Assert.Equal(Enumerable.Range(15, 16), list.With(progress: null)!.Select(each => each.Timeline));
        world.Cluster.Put("k");
        await world.CatchUpAsync();
        JsonNode status = JsonNode.Parse(
            SnapshotJson.Of(ArchiveStatus.Of(world.Progress) with { Timelines = list.With(world.Progress) }))!;
        JsonArray timelines = status["timelines"]!.AsArray();
        status.AsObject().Remove("timelines");
        Assert.Equal((16, status.ToJsonString()), (timelines.Count, timelines[^1]!.ToJsonString()));

        string error = await RefusalAsync(world, new RestoreTarget { Revision = 1, Timeline = 2 });
        Assert.Matches(@"is in timeline 1, but not in timeline 2.*?; timeline 1 .*?; timeline 30 .* \d+ more$", error);
        Assert.InRange(Encoding.UTF8.GetByteCount(error), 3000, 3600);
    }

    [Fact]
    public async Task The_archive_is_listed_again_only_after_retention_and_the_list_keeps_the_progress()
    {
        await using var world = new ArchiveWorld(founders: 1);
        var list = new TimelineList(world.Folder);
        await world.CatchUpAsync();
        await list.StepAsync(progress: null, trimCount: 0, Token);
        world.Cluster.Put("k");
        await world.CatchUpAsync();

        world.Store.Asked = (_, _) => throw new IOException("asked");

        await list.StepAsync(world.Progress, trimCount: 0, Token);
        await Assert.ThrowsAsync<IOException>(() => list.StepAsync(world.Progress, trimCount: 1, Token));
        Assert.Equal(2, Assert.Single(list.With(progress: null)!).UntilRevision);
    }

    [Fact]
    public async Task A_timeline_that_has_the_target_but_was_not_considered_is_offered()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();

        Assert.Contains(
            "the target is only in timeline 1, whose cluster is not 8 and has another owner; to restore from it, name",
            await RefusalAsync(world, new RestoreTarget { Revision = 1, ClusterId = "8" }),
            StringComparison.Ordinal);
    }

    private static async Task<string> RefusalAsync(ArchiveWorld world, RestoreTarget target) =>
        (await Assert.ThrowsAsync<CommandFailedException>(() => world.RestoreAsync(target))).Message;
}
