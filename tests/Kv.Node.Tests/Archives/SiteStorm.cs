using System.Text;
using Kv.Backup;

namespace Kv.Node.Tests.Archives;

/// <summary>An administrator who mixes all backup tasks and all two-site tasks in random order, and who knows only what
/// the statuses and the errors say. Each task returns false if it makes no sense in the present situation.</summary>
internal sealed class SiteStorm : IAsyncDisposable
{
    private const int SitesMax = 3;

    private readonly SiteGroup _group;
    private readonly WriteLedger _ledger = new();
    private readonly List<string> _story = [];
    private readonly Random _random;
    private readonly SiteStormChecks _checks;
    private readonly bool _sharesBucket;
    private readonly int _writesMax;
    private readonly bool _expires;
    private readonly HashSet<string?> _recovered = [];
    private Site? _serving;
    private int _promotions;
    private int _values;

    public SiteStorm(int seed)
    {
        _random = new Random(seed);
        _writesMax = _random.GetItems([0, 1, 3, 3], 1)[0];
        bool encrypts = _random.Next(3) == 0;
        _expires = _random.Next(4) == 0;
        TimeSpan? keepFor = _expires ? TimeSpan.FromMinutes(2) : null;
        _story.Add($"at most {_writesMax} writes at a time, encrypted: {encrypts}, kept for: {keepFor}");
        _group = new SiteGroup
        {
            Options = options => (encrypts ? SigningKey.AddTo(options) : options) with
            {
                KeepFor = keepFor ?? options.KeepFor,
                BaseInterval = (keepFor / 2) ?? options.BaseInterval,
            },
        };
        _checks = new SiteStormChecks(_group, _ledger, _random);
        _sharesBucket = _random.Next(3) == 0;
    }

    /// <summary>The tasks so far, for the message of a failure.</summary>
    public string Story => string.Join('\n', _story);

    /// <summary>The site to which the administrator has sent the clients.</summary>
    private Site Serving => _serving!;

    /// <summary>Whether the status leaves the administrator free to begin a planned task.</summary>
    private bool IsHealthy => !Serving.IsDown && Serving.Status.EarlierLife is null;

    private IEnumerable<Site> Standbys => _group.Sites.Where(each => each is { IsDown: false, Standby: not null });

    private IEnumerable<Site> Clusters => _group.Sites.Where(each => each is { IsDown: false, Standby: null });

    public async Task RunAsync(int steps)
    {
        _serving = await AddSiteAsync();
        _ledger.Begin(Serving, data: null);
        await _group.PassAsync();
        await WriteAsync();
        await AddStandbyAsync();
        await SettleAsync();

        // A task that stands here twice is chosen twice as often.
        Func<Task<bool>>[] tasks =
        [
            WriteAsync, WriteAsync, UndoAsync, RestoreInPlaceAsync, RestoreIntoCopyAsync, ReinstallAsync,
            ReinstallFromArchiveAsync, AddStandbyAsync, SwitchOverAsync, SwitchOverAsync, ForcePromotionAsync,
            TurnIntoStandbyAsync, TurnIntoStandbyAsync, LoseMemberAsync, LoseSiteAsync, ReturnAsync, ReturnAsync,
            RestoreEarlierLifeAsync, RestoreEarlierLifeAsync, RedirectStandbyAsync, RedirectStandbyAsync,
            LoseStatusAsync, LoseQuorumAsync, ReinstallAsync,
        ];
        for (int step = 0; step < steps; step++)
        {
            _random.Shuffle(tasks);
            foreach (Func<Task<bool>> task in tasks)
            {
                if (await task())
                    break;
            }

            await SettleAsync();
        }
    }

    public ValueTask DisposeAsync() => _group.DisposeAsync();

    private async Task SettleAsync()
    {
        await _group.PassAsync(_random.Next(4) == 0 ? SiteGroup.SilenceSeconds : SiteGroup.SettleSeconds);
        _checks.MustHaveOneWriter(Serving);
        _checks.MustHaveTruthfulStandbys(Serving);
        await _checks.MustAccountForWritesAsync(Serving);
        if (Serving.IsDown)
            return;
        _ledger.Moments.Add(new Moment(_group.Now.AddSeconds(-1), _ledger.PresentOf(Serving), _promotions));
        await _checks.MustRestoreListedRevisionAsync(Serving);
        await ReachSomeMomentAsync();
    }

    private Task<bool> WriteAsync()
    {
        Site[] writers = [.. _group.Sites.Where(each => each.TakesWrites)];
        foreach (Site site in writers)
            WriteTo(site);
        return Task.FromResult(writers.Length > 0);
    }

    private void WriteTo(Site site)
    {
        for (int left = Math.Min(_writesMax, _random.Next(1, 4)); left > 0; left--)
        {
            string key = Pick(Site.KeyNames)!;
            bool deletes = _ledger.PresentOf(site).Keys.ContainsKey(key) && _random.Next(2) == 0;
            _ledger.Write(site, key, deletes ? null : $"v{++_values}");
        }

        Tell($"write to {site}, up to revision {site.Revision}");
    }

    private async Task<bool> UndoAsync()
    {
        if (!IsHealthy || (await ReachSomeDeletionAsync() ?? await ReachSomeMomentAsync()) is not { } past)
            return false;
        Tell($"undo to {past.Point}");
        foreach ((string key, string value) in past.Keys)
            _ledger.Write(Serving, key, value);
        return true;
    }

    private async Task<bool> RestoreInPlaceAsync()
    {
        Site? site = Pick(Clusters.Where(each => each.ReachesBucket));
        if (site is null || (site == Serving && !IsHealthy))
            return false;
        Replayed? past = site == Serving ? await ReachSomeMomentAsync() : await ReachSomeTimelineAsync(site);
        if (past is null)
            return false;
        await RestoreAsync(site, past);
        return true;
    }

    private async Task<bool> RestoreEarlierLifeAsync()
    {
        if (Serving.IsDown || Serving.Status.EarlierLife is not { } earlier)
            return false;
        await RestoreAsync(Serving, await Serving.ReplayAsync(new RestoreTarget { Timeline = earlier.Timeline }));
        return true;
    }

    private async Task RestoreAsync(Site site, Replayed past)
    {
        ModelState restored = StateOf(past);
        if (site == Serving)
            _ledger.Owed.ExceptWith(_ledger.PresentOf(site).Writes.Except(restored.Writes));
        await site.RestoreAsync(past.Target, past.Archive);
        Begin(site, restored, $"restore {site} in place from {past.Archive.Url} to {past.Point}");
    }

    private async Task<bool> RestoreIntoCopyAsync()
    {
        if (!IsHealthy || await ReachSomeMomentAsync() is not { } past)
            return false;
        Tell($"restore {past.Point} into a copy");
        Site copy = await _group.AddAsync($"copy{_story.Count}", Serving.World.Store);
        await copy.InstallFromAsync(past.Archive, past.Target);
        await _group.PassAsync();
        Assert.Equal(past.Keys, Site.KeysOf(copy.World.Cluster.Leader!.Store.Kv));
        Assert.Equal((false, null), (copy.Status.Replaced, copy.Status.EarlierLife));
        await _group.RemoveAsync(copy);
        return true;
    }

    private async Task<bool> ReinstallAsync()
    {
        if (Pick(Clusters.Where(each => each.ReachesBucket)) is not { } site)
            return false;
        await DeleteVolumesAsync(site);
        FolderPast past = await _checks.MustHoldBackAsync(site, Serving);
        if (past.ReplacedBy is null && _random.Next(2) == 0)
        {
            Replayed offered = await site.ReplayAsync(new RestoreTarget { Timeline = past.EarlierLife!.Timeline });
            await site.InstallFromAsync(offered.Archive, offered.Target);
            Begin(site, StateOf(offered), $"reinstall {site}, and restore {offered.Point} as offered");
            return true;
        }

        // Without the operator, nothing holds back even a cluster that a mark will stop. Clients write from the first
        // moment, so the first base has writes that no log has, and that no command can list one by one.
        await site.InstallAsync();
        Begin(site, data: null, $"reinstall {site}, and start empty on purpose");
        for (int rounds = _random.Next(3) == 0 ? 8 : 0; rounds > 0; rounds--)
            WriteTo(site);
        _ledger.InFirstBase.UnionWith(_ledger.PresentOf(site).Writes);
        return true;
    }

    private async Task<bool> LoseStatusAsync()
    {
        if (Pick(Clusters.Where(each => each.ReachesBucket)) is not { } site)
            return false;
        Tell($"lose the status of {site}");
        await site.LoseStatusAsync();
        return true;
    }

    private Task<bool> LoseQuorumAsync()
    {
        if (!IsHealthy)
            return Task.FromResult(false);
        Serving.RecoverQuorum();
        _ledger.Raise(Serving);
        _recovered.Add(Serving.ClusterId);
        Tell($"recover {Serving} from a lost quorum, at revision {Serving.Revision}");
        return Task.FromResult(true);
    }

    private async Task<bool> ReinstallFromArchiveAsync()
    {
        Site? site = Pick(Clusters.Where(each => each.ReachesBucket));
        if (site is null || (site == Serving && !IsHealthy))
            return false;
        Replayed past = await ReachSomeTimelineAsync(site);
        ModelState restored = StateOf(past);
        await DeleteVolumesAsync(site);
        if (site == Serving)
            _ledger.Owed.ExceptWith(_ledger.PresentOf(site).Writes.Except(restored.Writes));
        await site.InstallFromAsync(past.Archive, past.Target);
        Begin(site, restored, $"reinstall {site} from {past.Point}");
        return true;
    }

    // The last writes before the deletion may not have reached the archive.
    private async Task DeleteVolumesAsync(Site site)
    {
        if (site.TakesWrites && _random.Next(3) == 0)
            WriteTo(site);
        _ledger.Owed.ExceptWith(await _ledger.FindUnarchivedAsync(site));
    }

    private async Task<bool> AddStandbyAsync()
    {
        if (!IsHealthy || _group.Sites.Count == SitesMax)
            return false;
        await FollowServingAsync(await AddSiteAsync());
        return true;
    }

    private async Task<bool> TurnIntoStandbyAsync()
    {
        if (!IsHealthy || Pick(Clusters.Where(each => each != Serving)) is not { } replaced)
            return false;
        await DeleteVolumesAsync(replaced);
        await FollowServingAsync(replaced);
        return true;
    }

    private async Task FollowServingAsync(Site site)
    {
        Tell($"let {site} follow {Serving} on a new volume");
        await site.FollowAsync(Serving);
        await site.StepAsync();
        if (site.Standby!.Status.Problem?.Contains("name a timeline", StringComparison.Ordinal) == true)
        {
            site.NameTimeline(Serving.Status.Timeline!.Value);
            await site.StepAsync();
        }

        Assert.True(site.Standby.Status.ClusterId == Serving.ClusterId, $"{site} reports {site.Standby.Status}.");
    }

    private async Task<bool> RedirectStandbyAsync()
    {
        if (!IsHealthy || Pick(Standbys.Where(each => each.Standby!.Status.Fate is not null)) is not { } site)
            return false;
        if (site.Standby!.Status.Fate is not { Kind: FateKind.Restored or FateKind.Rebuilt, Timeline: { } timeline })
        {
            await FollowServingAsync(site);
            return true;
        }

        Tell($"let {site} follow timeline {timeline}");
        site.NameTimeline(timeline);
        await site.StepAsync();
        Assert.True(site.Standby.Status.ClusterId == Serving.ClusterId, $"{site} reports {site.Standby.Status}.");
        return true;
    }

    private async Task<bool> SwitchOverAsync()
    {
        IEnumerable<Site> ready = Standbys
            .Where(each => each.Standby!.Status is { Fate: null } held && held.ClusterId == Serving.ClusterId);
        if (!IsHealthy || Pick(ready) is not { } site)
            return false;
        WriteTo(Serving);
        await _group.SwitchOverAsync(site);
        Begin(site, _ledger.PresentOf(Serving), $"switch over to {site}");
        (_serving, _promotions) = (site, _promotions + 1);
        return true;
    }

    // The administrator heeds only the warning that the promotion would make a second writer. After any other fate,
    // the marks must still stop the source.
    private async Task<bool> ForcePromotionAsync()
    {
        if (Pick(Standbys.Where(each => each.Standby!.Status.Fate?.Kind != FateKind.Replaced)) is not { } site)
            return false;
        if (Serving.TakesWrites && _random.Next(2) == 0)
            WriteTo(Serving);
        StandbyStatus held = site.Standby!.Status;
        await site.PromoteAsync(seal: null);
        Begin(site, _ledger.At(held.ClusterId!, held.Revision!.Value), $"force {site} despite {held.Fate}");
        (_serving, _promotions) = (site, _promotions + 1);
        return true;
    }

    // A cluster of three goes on without the member, which returns when another one is lost.
    private async Task<bool> LoseMemberAsync()
    {
        if (Pick(Clusters) is not { } site)
            return false;
        Tell($"lose a member and the archiver of {site}");
        await _ledger.NoteLostMemberAsync(site);
        site.World.Cluster.LoseMember();
        await site.RestartArchiverAsync();
        return true;
    }

    private async Task<bool> LoseSiteAsync()
    {
        if (Pick(_group.Sites.Where(each => !each.IsDown)) is not { } site)
            return false;
        if (site.TakesWrites)
            WriteTo(site);
        Tell($"lose {site}");
        await site.LoseAsync();
        return true;
    }

    private Task<bool> ReturnAsync()
    {
        if (Pick(_group.Sites.Where(each => each.IsDown || !each.ReachesBucket)) is not { } site)
            return Task.FromResult(false);
        bool isReplaced = site != Serving && site.Standby is null;
        site.ReachesBucket = !(isReplaced && site.IsDown && _random.Next(2) == 0);
        site.Return();
        Tell($"{site} returns {(site.ReachesBucket ? "with" : "without")} its bucket");
        return Task.FromResult(true);
    }

    private Task<Replayed?> ReachSomeMomentAsync() =>
        _checks.MustReachAsync(Serving, Pick(_ledger.Moments)!, _promotions);

    private Task<Replayed> ReachSomeTimelineAsync(Site site) =>
        site.ReplayAsync(new RestoreTarget { Timeline = Pick(site.Status.Timelines!)!.Timeline });

    /// <summary>Replays to the moment before a key's last deletion, which the serving cluster has made itself, or has
    /// taken over in its promotion.</summary>
    private async Task<Replayed?> ReachSomeDeletionAsync()
    {
        string key = Pick(Site.KeyNames)!;
        AcknowledgedWrite? deletion = _ledger.PresentOf(Serving).Writes
            .FindLast(each => each.Key == key && each.Value is null);
        bool isPromoted = DataLink.TryParse(Serving.World.Cluster.Origin)?.Kind == LinkKind.Promotion;
        string?[] searched = [Serving.ClusterId, isPromoted ? Serving.Status.Promotion?.ClusterId : null];
        if (deletion is null || !searched.Contains(deletion.ClusterId) || _ledger.InFirstBase.Contains(deletion))
            return null;

        // The search does not look back beyond a recovery, and retention deletes the log.
        if (_expires || searched.Any(_recovered.Contains))
            return null;
        Replayed past = await Serving.ReplayAsync(new RestoreTarget { DeletedKey = Encoding.UTF8.GetBytes(key) });
        Assert.Equal(_ledger.At(deletion.ClusterId, deletion.Revision - 1), StateOf(past));
        return past;
    }

    private ModelState StateOf(Replayed past)
    {
        ModelState state = _ledger.At(past.Point.ClusterId, past.Point.Revision);
        Assert.Equal(state.Keys, past.Keys);
        return state;
    }

    private Task<Site> AddSiteAsync() => _group.AddAsync(
        $"site{_group.Sites.Count}", _sharesBucket ? _serving?.World.Store : null, _random.Next(10) == 0 ? 3 : 1);

    private void Begin(Site site, ModelState? data, string task)
    {
        _ledger.Begin(site, data);
        Tell($"{task}, as the cluster {site.ClusterId}");
    }

    private void Tell(string task) => _story.Add($"{_group.Now:T} {task}");

    private T? Pick<T>(IEnumerable<T> choices)
        where T : class => choices.ToArray() is [_, ..] all ? all[_random.Next(all.Length)] : null;
}
