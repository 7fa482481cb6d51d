using Kv.Backup;
using Kv.Primitives;
using static System.StringComparison;

namespace Kv.Node.Tests.Archives;

/// <summary>Restores and histories find the right moment across a reinstall and across a promotion.</summary>
public sealed class ReachablePastTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_latest_moment_of_a_reinstalled_cluster_is_refused_while_it_is_empty_and_then_warns()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();

        // The second empty cluster must not hide the one that had the writes.
        for (int install = 0; install < 2; install++)
        {
            await east.InstallAsync();
            await group.PassAsync();
            Assert.Equal((1, 2), (east.Status.EarlierLife!.Timeline, east.Status.EarlierLife.UntilRevision));
            Assert.Contains("name timeline 1", (await MustFailAsync(east, new RestoreTarget())).Message, Ordinal);
        }

        await group.WriteAsync(east, "k1", "new");
        Assert.Contains("name timeline 1", (await east.ReplayAsync(new RestoreTarget())).Point.Warning, Ordinal);

        await group.RestoreTimelineAsync(east, timeline: 1);
        Replayed latest = await east.ReplayAsync(new RestoreTarget());
        Assert.Equal((null, null, "first"), (east.Status.EarlierLife, latest.Point.Warning, latest.Keys["k0"]));
    }

    [Fact]
    public async Task The_link_of_a_promotion_survives_a_gap_and_retention()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();
        Site west = await group.AddStandbyAsync(east);
        var brief = TimeSpan.FromSeconds(20);
        west.World.Options = west.World.Options with { KeepFor = brief, BaseInterval = brief };
        await group.SwitchOverAsync(west);
        DataLink link = west.Status.Promotion!;
        Assert.Equal(
            (east.ClusterId, east.World.Folder.Url, 1, 2), (link.ClusterId, link.Url, link.Timeline, link.Revision));

        // The promoted member has been replaced, so no member remembers the link.
        await group.WriteAsync(west, "k1", "promoted");
        west.World.Cluster.Origin = "";
        west.World.Store[west.World.Store.Keys.Last(key => key.EndsWith(".log", Ordinal))] = [];
        await west.RestartArchiverAsync();
        await group.PassAsync(seconds: 600);

        TimelineRecord left = Assert.Single((await west.World.OpenAsync()).Windows).Timeline.Record!;
        Assert.Equal((2, TimelineCause.Damage, link), (left.Number, left.Cause, left.Continues));
        Assert.Equal(link, west.Status.Promotion);
    }

    [Fact]
    public async Task Only_a_time_before_the_promotion_is_looked_up_in_the_old_archive()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();
        Site west = await group.AddStandbyAsync(east);
        DateTime before = await group.WriteAsync(east, "k1", "kept");
        await west.PromoteAsync(seal: null);

        // The old archive has this time. The new one begins a little later, because a write precedes its first base.
        west.Write("k2", "early");
        DateTime after = await group.WriteAsync(east, "k1", "lost");

        Assert.Equal("kept", (await west.ReplayAsync(new RestoreTarget { Time = before })).Keys["k1"]);
        Assert.Equal("lost", (await east.ReplayAsync(new RestoreTarget { Time = after })).Keys["k1"]);
        CommandFailedException failure = await MustFailAsync(west, new RestoreTarget { Time = after });
        Assert.StartsWith($"cannot restore from {west.World.Folder.Url}", failure.Message, Ordinal);
        Assert.Null(failure.Reason);

        // The plugin takes these words of earlier releases as a reason to try the old archive.
        Assert.DoesNotContain("no timeline has the target", failure.Message, Ordinal);
    }

    [Fact]
    public async Task A_time_in_the_old_archive_warns_unless_it_is_known_to_be_before_the_promotion()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();
        Site west = await group.AddStandbyAsync(east);
        DateTime eastServed = await group.WriteAsync(east, "k1", "east");
        await group.SwitchOverAsync(west);
        DateTime westServed = await group.WriteAsync(west, "k1", "west");
        await group.PassAsync(SiteGroup.SilenceSeconds);
        var recorded = new EarlierCluster(east.ClusterId, west.Status.Promotion!.Revision);
        async Task<string?> WarningAtAsync(DateTime time, EarlierCluster earlier) =>
            (await west.ReplayAsync(east.World.Folder, new RestoreTarget { Time = time }.In(earlier))).Point.Warning;

        Assert.Null(await WarningAtAsync(eastServed, recorded));
        Assert.Contains("already been replaced", await WarningAtAsync(westServed, recorded), Ordinal);
        Assert.Contains("not recorded", await WarningAtAsync(eastServed, new EarlierCluster(null, null)), Ordinal);
    }

    [Fact]
    public async Task After_the_way_back_a_time_gives_the_keys_of_the_site_that_served_then()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();
        Site west = await group.AddStandbyAsync(east);
        DateTime eastServed = await group.WriteAsync(east, "k1", "east");
        await group.SwitchOverAsync(west);
        DateTime westServed = await group.WriteAsync(west, "k1", "west");

        // The replaced cluster goes on archiving, so its timeline has both times.
        await group.PassAsync(SiteGroup.SilenceSeconds);
        Assert.True(east.Status.Until > westServed);
        await group.SwitchBackAsync(east, west);

        Assert.Equal("east", (await east.ReplayAsync(new RestoreTarget { Time = eastServed })).Keys["k1"]);
        Assert.Equal("west", (await east.ReplayAsync(new RestoreTarget { Time = westServed })).Keys["k1"]);
    }

    [Fact]
    public async Task The_past_of_a_promoted_cluster_leaves_out_the_lost_writes()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddSourceAsync();
        Site west = await group.AddStandbyAsync(east);
        await group.WriteAsync(east, "k0", value: null);
        await west.PromoteAsync(seal: null);
        await group.WriteAsync(east, "k0", "lost");
        await group.WriteAsync(east, "k0", value: null);
        await group.RestoreTimelineAsync(east, timeline: 1);
        await group.WriteAsync(east, "k0", "lost after a restore");

        var earlier = new EarlierCluster(west.Status.Promotion!.ClusterId, west.Status.Promotion.Revision);
        var history = new KeyHistory("k0"u8.ToArray(), isPrefix: false, changesMax: 10) { TakenOver = earlier };
        foreach (TimelineWindow window in (await east.World.OpenAsync()).WindowsUpTo(earlier))
        {
            using Replay replay = east.World.CreateReplay();
            await history.AddAsync(window, since: long.MinValue, replay, Token);
        }

        Assert.Equal([2, 3], history.Changes.Select(each => each.Revision));
        Assert.Equal("first", (await west.ReplayAsync(new RestoreTarget { DeletedKey = "k0"u8.ToArray() })).Keys["k0"]);
    }

    private static Task<CommandFailedException> MustFailAsync(Site site, RestoreTarget target) =>
        Assert.ThrowsAsync<CommandFailedException>(() => site.ReplayAsync(target));
}
