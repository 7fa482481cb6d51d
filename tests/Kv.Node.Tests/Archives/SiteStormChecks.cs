using Kv.Backup;
using Kv.Primitives;

namespace Kv.Node.Tests.Archives;

/// <summary>What must hold after each step of a <see cref="SiteStorm"/>.</summary>
internal sealed class SiteStormChecks(SiteGroup group, WriteLedger ledger, Random random)
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>The serving site takes writes. Another site does so only while it cannot read its bucket.</summary>
    public void MustHaveOneWriter(Site serving)
    {
        Assert.True(serving.IsDown || serving.TakesWrites, $"{serving} was stopped by {serving.StoppedBy}.");
        Assert.False(serving.Status.Replaced == true, $"{serving} serves, but warns that it was replaced.");
        foreach (Site other in group.Sites.Where(each => each != serving && each.ReachesBucket))
            Assert.False(other.TakesWrites, $"Both {serving} and {other} take writes.");
    }

    /// <summary>A cluster that is about to form empty beside an earlier life learns of that life, so it answers no
    /// client until a person has chosen. It also learns whether another site has taken over.</summary>
    public async Task<FolderPast> MustHoldBackAsync(Site site, Site serving)
    {
        FolderPast past = await site.InspectAsync();
        Assert.True(past.EarlierLife is not null, $"{site} would begin as a new cluster.");
        Assert.True(site == serving ? !past.Replaced : past.ReplacedBy is not null, $"{site} finds {past}.");
        bool isRestored = DataLink.TryParse(site.World.Cluster.Origin)?.Kind == LinkKind.Restore;
        if (isRestored && past.EarlierLife.ClusterId == site.ClusterId)
            Assert.True(past.WasRestored, $"{site} would take a leftover bootstrap for a choice.");
        ModelState offered = ledger.At(past.EarlierLife.ClusterId, past.EarlierLife.UntilRevision);
        IEnumerable<AcknowledgedWrite> lacked = ledger.PresentOf(site).Writes.Except(offered.Writes);
        Assert.Empty(lacked.Intersect(ledger.Owed));
        return past;
    }

    /// <summary>A standby reports a fate exactly if it holds the data of another cluster than the serving one.
    /// </summary>
    public void MustHaveTruthfulStandbys(Site serving)
    {
        foreach (Site site in group.Sites.Where(each => !each.IsDown))
        {
            if (site.Standby?.Status is not { ClusterId: { } held } status)
                continue;
            if (held == serving.ClusterId && status.Timeline == serving.Status.Timeline)
                Assert.True(status.Fate is null, $"{site} follows the serving cluster, but reports {status}.");
            else if (site.Followed != serving)
                Assert.True(status.Fate?.Kind == FateKind.Replaced, $"{site} misses the promotion: {status}.");
            else if (status.Fate is { Timeline: not null } fate)
                Assert.Equal(serving.ClusterId, fate.ClusterId);
            Assert.False(status.Fate is not null && status.IsFollowing, $"{site} claims to be ready: {status}.");
        }
    }

    /// <summary>Each acknowledged write is in the serving site, or a status or a command reports where it is.</summary>
    public async Task MustAccountForWritesAsync(Site serving)
    {
        ModelState present = ledger.PresentOf(serving);
        Assert.Equal(present.Keys, Site.KeysOf(serving.World.Cluster.Leader!.Store.Kv));
        HashSet<AcknowledgedWrite> missing = [.. ledger.Owed.Except(present.Writes).Except(NoteOffer(serving))];

        // A site that cannot archive still has its last writes, and they are listed as soon as it can.
        foreach (Site site in group.Sites.Where(each => each.Standby is null && (each.IsDown || !each.ReachesBucket)))
            missing.ExceptWith(await ledger.FindUnarchivedAsync(site));
        foreach (Site home in missing.Select(each => ledger.HomeOf(each.ClusterId)).Distinct().ToList())
        {
            HashSet<(string, long)> listed = await ListLostWritesAsync(home.World);
            AcknowledgedWrite[] lost = [.. missing.Where(each => listed.Contains((each.ClusterId, each.Revision)))];
            missing.ExceptWith(lost);
            ledger.Owed.ExceptWith(lost);
        }

        Assert.True(missing.Count == 0, $"Nothing tells of the loss of {string.Join(", ", missing)}.");
    }

    /// <summary>Restores a random revision from a timeline that the status lists.</summary>
    public async Task MustRestoreListedRevisionAsync(Site serving)
    {
        TimelineStatus timeline = random.GetItems([.. serving.Status.Timelines!], 1)[0];
        long revision = random.NextInt64(timeline.FromRevision, timeline.UntilRevision + 1);
        var target = new RestoreTarget { Timeline = timeline.Timeline, Revision = revision };
        Assert.Equal(ledger.At(timeline.ClusterId, revision).Keys, (await serving.ReplayAsync(target)).Keys);
    }

    /// <summary>Replays to the time of a moment, which must give the keys that the clients saw at that time.</summary>
    /// <returns>Null if the moment is out of reach for a good reason.</returns>
    public async Task<Replayed?> MustReachAsync(Site serving, Moment moment, int promotions)
    {
        var target = new RestoreTarget { Time = moment.Time };
        Site home = ledger.HomeOf(moment.State.ClusterId);
        TimelineWindow? window = (await home.World.OpenAsync()).Windows
            .FirstOrDefault(each => each.Timeline.Record!.ClusterId == moment.State.ClusterId && each.Covers(target));
        bool isTooFarBack = home != serving && moment.Promotions < promotions - 1;
        if (window is null || ledger.Undated.Contains(moment) || isTooFarBack)
            return null; // The moment was never archived or dated, or is in an archive that nothing names.

        // The status lists the site's timelines from before it was a standby, and the administrator may name those.
        bool isOfFormerSource = home == serving && moment.Promotions < promotions;
        Replayed replayed;
        try
        {
            replayed = await serving.ReplayAsync(target);
        }
        catch (CommandFailedException failure) when (isOfFormerSource || AsksFor(window, failure))
        {
            replayed = await serving.ReplayAsync(home.World.Folder, target with { Timeline = window.Timeline.Number });
        }

        Assert.True(
            (moment.State.ClusterId, moment.State.Revision) == (replayed.Point.ClusterId, replayed.Point.Revision),
            $"At {moment.Time:T} the clients saw {moment.State}, but a restore gives {replayed.Point}.");
        Assert.Equal(moment.State.Keys, replayed.Keys);
        return replayed;
    }

    private static bool AsksFor(TimelineWindow window, CommandFailedException failure) =>
        failure.Message.Contains("name ", StringComparison.Ordinal)
        && failure.Message.Contains($"{window}", StringComparison.Ordinal);

    /// <summary>Returns the clusters and revisions that 'archive lost-writes' lists for the marks in an archive,
    /// including those of the later lives that its notes tell the administrator to list.</summary>
    private async Task<HashSet<(string, long)>> ListLostWritesAsync(ArchiveWorld world)
    {
        ArchiveReader archive = await world.OpenAsync();
        HashSet<(string, long)> listed = [];
        foreach (string clusterId in archive.History.GetClusterIds())
        {
            if (await ReplacementMark.ReadAsync(world.Folder, clusterId, Token) is not [{ Revision: { } taken }])
                continue;
            IReadOnlyList<TimelineRecord> lives = archive.History.LaterLivesOf(clusterId);
            foreach (TimelineWindow window in archive.Windows)
            {
                if (window.Timeline.Record!.ClusterId == clusterId)
                    await ListAsync(window, taken);
                else if (lives.Contains(window.Timeline.Record))
                    await ListAsync(window, after: 0);
            }
        }

        return listed;

        // The command says which revisions are only in a base, as those from before the log or its trimmed part are.
        async Task ListAsync(TimelineWindow window, long after)
        {
            string id = window.Timeline.Record!.ClusterId;
            IEnumerable<AcknowledgedWrite> inBase = ledger.At(id, window.From.Revision).Writes;
            listed.UnionWith(inBase.Where(each => each.ClusterId != id || each.Revision > after)
                .Select(each => (each.ClusterId, each.Revision)));
            var history = new KeyHistory(ReadOnlyMemory<byte>.Empty, isPrefix: true, 1000) { AfterRevision = after };
            using Replay replay = world.CreateReplay();
            Assert.Empty(await history.AddAsync(window, since: long.MinValue, replay, Token));
            listed.UnionWith(history.Changes.Select(each => (id, each.Revision)));
        }
    }

    /// <summary>Returns the writes that the administrator gets back by following the status's advice. If the offered
    /// cluster began empty too, its own offer must appear again after the restore.</summary>
    private AcknowledgedWrite[] NoteOffer(Site serving)
    {
        if (serving.Status.EarlierLife is not { } earlier)
            return [];
        return ledger.Offered[serving.ClusterId] =
        [
            .. ledger.At(earlier.ClusterId, earlier.UntilRevision).Writes,
            .. ledger.Offered.GetValueOrDefault(earlier.ClusterId) ?? [],
        ];
    }
}
