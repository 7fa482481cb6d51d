using Kv.Backup;

namespace Kv.Node.Tests.Archives;

/// <summary>A standby tells what has become of its source.</summary>
public sealed class SourceFateTests
{
    [Fact]
    public async Task A_restored_source_is_reported_until_the_standby_follows_the_named_timeline()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();
        Site west = await group.AddStandbyAsync(east);

        await group.RestoreTimelineAsync(east, timeline: 1);

        MustReport(west, StandbyState.SourceRestored, new(FateKind.Restored, east.ClusterId, Timeline: 2));
        await MustFollowAsync(group, west, timeline: 2);
    }

    [Fact]
    public async Task A_reinstalled_source_has_started_empty_until_it_is_restored()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();
        Site west = await group.AddStandbyAsync(east);

        await east.InstallAsync();
        await group.PassAsync(SiteGroup.SilenceSeconds);
        MustReport(west, StandbyState.OtherCluster, new(FateKind.StartedEmpty, east.ClusterId, Timeline: 2));

        await group.RestoreTimelineAsync(east, east.Status.EarlierLife!.Timeline);
        MustReport(west, StandbyState.SourceRestored, new(FateKind.Rebuilt, east.ClusterId, Timeline: 3));
        await MustFollowAsync(group, west, timeline: 3);
    }

    [Fact]
    public async Task A_standby_follows_a_source_that_was_reinstalled_with_older_data_than_the_standby_has()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();
        await east.InstallFromAsync(east.World.Folder, new RestoreTarget { Timeline = 1 });
        await group.PassAsync();
        Site west = await group.AddStandbyAsync(east);

        await east.InstallFromAsync(east.World.Folder, new RestoreTarget { Timeline = 1 });
        await group.PassAsync();

        MustReport(west, StandbyState.SourceRestored, new(FateKind.Rebuilt, east.ClusterId, Timeline: 3));
        await MustFollowAsync(group, west, timeline: 3);
    }

    [Fact]
    public async Task A_cluster_without_a_link_is_of_unknown_origin()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();
        Site west = await group.AddStandbyAsync(east);

        await east.InstallFromAsync(east.World.Folder, new RestoreTarget());
        east.World.Cluster.Origin = "";
        await group.PassAsync(SiteGroup.SilenceSeconds);

        MustReport(west, StandbyState.OtherCluster, new(FateKind.Unknown, east.ClusterId, Timeline: 2));
        Assert.Null(east.Status.EarlierLife);
    }

    [Fact]
    public async Task A_second_standby_notices_a_mark_while_segments_still_arrive()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();
        Site west = await group.AddStandbyAsync(east);
        Site north = await group.AddStandbyAsync(east, "north");

        await west.PromoteAsync(seal: null);
        await group.WriteAsync(east, "k1", "late");

        Assert.Equal(east.Revision, north.Standby!.Status.Revision);
        MustReport(north, StandbyState.OtherCluster, new(FateKind.Replaced, west.ClusterId, Timeline: null));
    }

    [Fact]
    public async Task A_standby_notices_the_mark_of_a_life_that_came_before_its_own_data()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();
        Site west = await group.AddStandbyAsync(east);
        await group.RestoreTimelineAsync(east, timeline: 1);
        Site north = await group.AddStandbyAsync(east, "north");

        await west.PromoteAsync(seal: null);
        await group.PassAsync();

        MustReport(north, StandbyState.OtherCluster, new(FateKind.Replaced, west.ClusterId, Timeline: null));
    }

    [Fact]
    public async Task A_standby_that_restarts_without_its_bucket_still_knows_the_fate()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();
        Site west = await group.AddStandbyAsync(east);
        await group.RestoreTimelineAsync(east, timeline: 1);

        west.Standby!.Crash();
        west.Standby.Asks = _ => throw new IOException("the bucket is down");
        await west.Standby.StepAsync();

        MustReport(west, StandbyState.Failing, new(FateKind.Restored, east.ClusterId, Timeline: 2));
    }

    [Fact]
    public async Task A_source_that_was_recovered_from_a_survivor_is_reported_as_rebuilt()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();
        Site west = await group.AddStandbyAsync(east);

        east.World.Cluster.Force(east.World.Cluster.Leader!.Id.Value, minRevision: 1000);
        await group.PassAsync();

        Assert.Equal(LinkKind.Rebuild, east.World.Progress!.Timeline.Continues?.Kind);
        MustReport(west, StandbyState.SourceRestored, new(FateKind.Rebuilt, east.ClusterId, Timeline: 2));
        await MustFollowAsync(group, west, timeline: 2);
    }

    private static void MustReport(Site site, StandbyState state, SourceFate fate) =>
        Assert.Equal((state, fate), (site.Standby!.Status.State, site.Standby.Status.Fate));

    private static async Task MustFollowAsync(SiteGroup group, Site site, int timeline)
    {
        site.NameTimeline(timeline);
        await group.WriteAsync(site.Followed!, "k1", "later");
        StandbyStatus status = site.Standby!.Status;
        Assert.Equal((true, null, site.Followed!.Revision), (status.IsFollowing, status.Fate, status.Revision));
    }
}
