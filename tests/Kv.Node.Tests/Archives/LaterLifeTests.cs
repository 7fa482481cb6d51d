using Kv.Backup;

namespace Kv.Node.Tests.Archives;

/// <summary>A mark stops every later life of the replaced cluster, and no other cluster.</summary>
public sealed class LaterLifeTests
{
    private static readonly RestoreTarget FirstTimeline = new() { Timeline = 1 };

    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public async Task A_mark_stops_a_reinstalled_source(bool isInstalledBeforeMark, bool isRestored)
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();
        Site west = await group.AddStandbyAsync(east);
        if (!isInstalledBeforeMark)
            await west.PromoteAsync(seal: null);

        await (isRestored ? east.InstallFromAsync(east.World.Folder, FirstTimeline) : east.InstallAsync());
        await group.PassAsync();
        if (isInstalledBeforeMark)
            await west.PromoteAsync(seal: null);
        await group.PassAsync();

        Assert.Equal(west.ClusterId, east.Status.ReplacedBy);
        Assert.Null(east.Status.EarlierLife);
        Assert.Equal(isInstalledBeforeMark, (await east.World.OpenAsync()).Contents.ListsMarkOf(east.ClusterId));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(0, true)]
    [InlineData(1, false)]
    [InlineData(1, true)]
    public async Task A_mark_stops_a_reinstalled_source_whatever_its_revision(int oldWrites, bool encrypts)
    {
        await using var group = new SiteGroup { Options = encrypts ? SigningKey.AddTo : options => options };
        Site east = await group.AddAsync("east");
        await group.PassAsync();
        if (oldWrites > 0)
            await group.WriteAsync(east, "k0", "old");
        Site west = await group.AddStandbyAsync(east);
        await group.SwitchOverAsync(west);
        Assert.Equal(west.ClusterId, (await east.InspectAsync()).ReplacedBy);

        await east.InstallAsync();
        for (int write = 0; write < 5; write++)
            east.Write("k1", $"{write}");
        await group.PassAsync();

        Assert.Equal(west.ClusterId, east.Status.ReplacedBy);
    }

    [Fact]
    public async Task A_cluster_whose_founders_are_gone_is_not_taken_for_an_empty_one()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();

        await east.InstallAsync();
        east.World.Cluster.Founding = "";
        await group.PassAsync();

        Assert.Null(east.World.Progress!.Timeline.Continues);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_archive_of_a_promoted_cluster_begins_with_the_promotion(bool isWrittenFirst)
    {
        await using var group = new SiteGroup();
        Site west = await group.AddStandbyAsync(await group.AddSourceAsync());
        await west.PromoteAsync(seal: null);
        DateTime justAfter = group.Now.AddSeconds(1);
        if (isWrittenFirst)
            west.Write("k0", "second");
        await group.PassAsync();
        await group.WriteAsync(west, "k0", "third");

        Task<Replayed> replay = west.ReplayAsync(new RestoreTarget { Time = justAfter });

        // A base with later writes must not stand for the moment.
        if (isWrittenFirst)
            await Assert.ThrowsAsync<Primitives.CommandFailedException>(() => replay);
        else
            Assert.Equal((west.ClusterId, "first"), ((await replay).Point.ClusterId, (await replay).Keys["k0"]));
    }

    [Fact]
    public async Task A_mark_stops_a_source_that_is_reinstalled_with_data_from_before_the_marked_life()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();
        await group.RestoreTimelineAsync(east, timeline: 1);
        Site west = await group.AddStandbyAsync(east);
        await group.SwitchOverAsync(west);

        await east.InstallFromAsync(east.World.Folder, FirstTimeline);
        await group.PassAsync();

        Assert.Equal(west.ClusterId, east.Status.ReplacedBy);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_site_that_was_promoted_back_may_restore_a_moment_from_before_its_replacement(bool reinstalls)
    {
        await using var group = new SiteGroup();
        Site east = await PromoteBackAsync(group);

        await (reinstalls ? east.InstallFromAsync(east.World.Folder, FirstTimeline) : east.RestoreAsync(FirstTimeline));
        await group.PassAsync();

        MustNotBeReplaced(east);
        DataLink origin = DataLink.TryParse(east.World.Cluster.Origin)!;
        Assert.Contains(origin.ClusterId, origin.GetTakenOverIds());
    }

    [Fact]
    public async Task An_outdated_mark_stays_outdated_after_retention_has_deleted_the_promotion()
    {
        await using var group = new SiteGroup();
        Site east = await PromoteBackAsync(group);
        var brief = TimeSpan.FromSeconds(20);
        east.World.Options = east.World.Options with { KeepFor = brief, BaseInterval = brief };
        await east.RestoreAsync(FirstTimeline);

        // The restore of a snapshot knows nothing of promotions, so the archiver must add them to the link.
        east.World.Cluster.Origin = (DataLink.TryParse(east.World.Cluster.Origin)! with { TakenOver = null }).ToJson();
        await group.PassAsync(seconds: 600);
        Assert.DoesNotContain(east.World.Folder.TimelineKey(2), east.World.Store.Keys);
        await east.RestartArchiverAsync();
        await group.PassAsync();

        MustNotBeReplaced(east);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Two_live_clusters_that_share_a_folder_do_not_stop_each_other(bool replacesOlder)
    {
        await using var group = new SiteGroup();
        Site older = await group.AddSourceAsync("shared");
        Site newer = await group.AddAsync("newer", older.World.Store, folder: "shared");
        await group.PassAsync(seconds: 720);
        (Site replaced, Site other) = replacesOlder ? (older, newer) : (newer, older);
        Site standby = await group.AddAsync("west");
        await standby.FollowAsync(replaced, replaced.Status.Timeline);
        await group.PassAsync();
        Assert.Null(standby.Standby!.Status.Fate);

        await group.SwitchOverAsync(standby);

        Assert.Equal(standby.ClusterId, replaced.Status.ReplacedBy);
        MustNotBeReplaced(other);
    }

    [Fact]
    public async Task A_live_cluster_in_the_same_folder_is_not_offered_as_an_earlier_life()
    {
        await using var group = new SiteGroup();
        Site older = await group.AddSourceAsync("shared");
        Site newer = await group.AddAsync("newer", older.World.Store, folder: "shared");
        await group.PassAsync();
        Assert.Equal(older.ClusterId, newer.Status.EarlierLife?.ClusterId);

        await group.PassAsync(seconds: 720);
        await newer.RestartArchiverAsync();
        await group.PassAsync();

        Assert.Null(newer.Status.EarlierLife);
    }

    /// <summary>An earlier release records no promotion, so the cluster without a link may have been promoted back.
    /// </summary>
    [Fact]
    public async Task A_mark_only_warns_if_a_life_of_unknown_origin_came_after_it()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();
        Site west = await group.AddStandbyAsync(east);
        await group.SwitchOverAsync(west);
        await east.InstallFromAsync(west.World.Folder, new RestoreTarget());
        east.World.Cluster.Origin = "";
        await group.PassAsync();

        await group.RestoreTimelineAsync(east, timeline: 1);

        Assert.Equal((true, null), (east.Status.Replaced, east.Status.ReplacedBy));
    }

    [Fact]
    public async Task A_mark_only_warns_after_retention_has_deleted_the_life_of_unknown_origin()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();
        Site west = await group.AddStandbyAsync(east);
        await group.SwitchOverAsync(west);
        var brief = TimeSpan.FromSeconds(20);
        east.World.Options = east.World.Options with { KeepFor = brief, BaseInterval = brief };

        // An earlier release has brought the data back to this site, and has restored it once more.
        await east.InstallFromAsync(west.World.Folder, new RestoreTarget());
        east.World.Cluster.Origin = "";
        await group.PassAsync();
        await east.RestoreAsync(new RestoreTarget { Timeline = 2 });
        east.World.Cluster.Origin = "";
        await group.PassAsync(seconds: 600);
        Assert.DoesNotContain(east.World.Folder.TimelineKey(2), east.World.Store.Keys);
        MustNotBeReplaced(east);

        await group.RestoreTimelineAsync(east, timeline: 1);

        Assert.Equal((true, null), (east.Status.Replaced, east.Status.ReplacedBy));
    }

    private static async Task<Site> PromoteBackAsync(SiteGroup group)
    {
        Site east = await group.AddSourceAsync();
        Site west = await group.AddStandbyAsync(east);
        await group.SwitchOverAsync(west);
        await group.SwitchBackAsync(east, west);
        Assert.Equal(east.ClusterId, west.Status.ReplacedBy);
        MustNotBeReplaced(east);
        return east;
    }

    private static void MustNotBeReplaced(Site site) =>
        Assert.Equal((false, null), (site.Status.Replaced, site.Status.ReplacedBy));
}
