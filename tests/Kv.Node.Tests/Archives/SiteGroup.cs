using Kv.Backup;
using Kv.Testing;

namespace Kv.Node.Tests.Archives;

/// <summary>Several sites on one clock.</summary>
internal sealed class SiteGroup : IAsyncDisposable
{
    /// <summary>Within this time, an archiver stores a write, and a standby replays it or notices a mark.</summary>
    public const int SettleSeconds = 30;

    /// <summary>Within this time, an idle archiver stores a segment, and a standby notices if it does not.</summary>
    public const int SilenceSeconds = 120;

    private const int RoundSeconds = 10;

    private readonly ManualTime _clock = ArchivedCluster.CreateClock();
    private readonly List<Site> _sites = [];
    private int _lastNumber;

    public IReadOnlyList<Site> Sites => _sites;

    /// <summary>Changes the options of each site's archiver.</summary>
    public Func<ArchiverOptions, ArchiverOptions> Options { get; init; } = options => options;

    public DateTime Now => _clock.GetUtcNow().UtcDateTime;

    /// <summary>Adds a site with an empty cluster, whose archiver has not run yet.</summary>
    /// <param name="name">Also names the site's folder, unless <paramref name="folder"/> does.</param>
    /// <param name="bucket">Null to give the site a bucket of its own.</param>
    public async Task<Site> AddAsync(string name, MemoryStore? bucket = null, int founders = 1, string? folder = null)
    {
        var world = new ArchiveWorld(founders, seed: ++_lastNumber, _clock, bucket, $"{folder ?? name}/");
        world.Options = Options(world.Options);
        var site = new Site(name, world, () => ++_lastNumber);
        _sites.Add(site);
        await site.InstallAsync();
        return site;
    }

    /// <summary>Adds a site whose archive has one write, which sets the key k0 to "first".</summary>
    public async Task<Site> AddSourceAsync(string name = "east")
    {
        Site source = await AddAsync(name);
        await PassAsync();
        await WriteAsync(source, "k0", "first");
        return source;
    }

    /// <summary>Adds a standby, and lets it catch up.</summary>
    public async Task<Site> AddStandbyAsync(Site source, string name = "west")
    {
        Site standby = await AddAsync(name);
        await standby.FollowAsync(source);
        await PassAsync();
        return standby;
    }

    public async Task RemoveAsync(Site site)
    {
        _sites.Remove(site);
        await site.DisposeAsync();
    }

    /// <summary>Writes a key, and lets the archive and the standbys get it.</summary>
    /// <returns>A time at which the write was the cluster's last.</returns>
    public async Task<DateTime> WriteAsync(Site site, string key, string? value)
    {
        site.Write(key, value);
        DateTime after = Now.AddSeconds(1);
        await PassAsync();
        return after;
    }

    /// <summary>Lets time pass, while all archivers and standbys work.</summary>
    public async Task PassAsync(int seconds = SettleSeconds)
    {
        for (int passed = 0; passed < seconds; passed += RoundSeconds)
        {
            _clock.Advance(TimeSpan.FromSeconds(RoundSeconds));
            foreach (Site site in _sites.OrderBy(each => each.Standby is not null))
                await site.StepAsync();
        }
    }

    /// <summary>Seals the standby's source, and promotes the standby as soon as it has replayed the seal.</summary>
    public async Task SwitchOverAsync(Site standby)
    {
        string seal = $"{++_lastNumber:x8}";
        standby.Followed!.Seal(seal);
        for (int round = 0; standby.Standby!.Status.Seal != seal; round++)
        {
            Assert.True(round < 30, $"The standby does not reach the seal: {standby.Standby.Status}");
            await PassAsync(RoundSeconds);
        }

        await standby.PromoteAsync(seal);
        await PassAsync();
    }

    /// <summary>Turns a replaced site into a standby of its successor, and switches over to it.</summary>
    public async Task SwitchBackAsync(Site replaced, Site successor)
    {
        await replaced.FollowAsync(successor);
        await PassAsync();
        await SwitchOverAsync(replaced);
    }

    /// <summary>Restores the newest moment of a timeline in the site's own archive, in place.</summary>
    public async Task RestoreTimelineAsync(Site site, int timeline)
    {
        await site.RestoreAsync(new RestoreTarget { Timeline = timeline });
        await PassAsync();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (Site site in _sites)
            await site.DisposeAsync();
    }
}
