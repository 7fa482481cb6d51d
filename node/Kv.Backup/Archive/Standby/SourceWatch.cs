namespace Kv.Backup;

/// <summary>Notices that a standby's source was restored, rebuilt or replaced, even while segments still arrive.
/// Listings cost money, so this class asks by name for the few files that such an event would create, and lists the
/// archive only when one of them has appeared.</summary>
internal sealed class SourceWatch(ArchiveFolder folder, TimeProvider clock)
{
    private static readonly TimeSpan ProbePause = TimeSpan.FromSeconds(15);

    /// <summary>While the source has a fate, the archive is listed this often, because a person may have deleted the
    /// files that showed the fate.</summary>
    private static readonly TimeSpan ListingPause = TimeSpan.FromMinutes(5);

    private volatile Listing? _listing;
    private long? _probedAt;

    /// <summary>What has become of the cluster whose data the standby holds; null if nothing has. Until the archive has
    /// been listed, the result is the fate that the standby has saved. Thread-safe.</summary>
    public SourceFate? FateOf(StandbyRecord held) =>
        _listing is { } listing && listing.Timeline == held.Timeline.Id ? listing.Fate : held.Status.Fate;

    /// <summary>Looks for news, if it is time to. After a failure, call it again.</summary>
    public async Task StepAsync(TimelineRecord held, CancellationToken token)
    {
        if (_probedAt is { } last && clock.GetElapsedTime(last) < ProbePause)
            return;
        _probedAt = clock.GetTimestamp();
        if (await IsOutdatedAsync(held, token))
            await NoteAsync(await ArchiveContents.ReadAsync(folder, token), held, token);
    }

    /// <summary>Takes the fate from a listing, which the caller may have made for another purpose.</summary>
    public async Task NoteAsync(ArchiveContents contents, TimelineRecord held, CancellationToken token)
    {
        var finder = new FateFinder(folder, contents);
        SourceFate? fate = await finder.FindAsync(held, token);
        IEnumerable<string> clusters = fate?.Kind == FateKind.Replaced ? [] : finder.LivesOf(held);
        IEnumerable<string> unmarked = clusters.Where(id => !contents.ListsMarkOf(id));
        string[] awaited = [folder.TimelineKey(contents.NextNumber), .. unmarked.Select(folder.ReplacedKey)];
        _listing = new Listing(held.Id, fate, awaited, clock.GetTimestamp());
        _probedAt = clock.GetTimestamp();
    }

    private async Task<bool> IsOutdatedAsync(TimelineRecord held, CancellationToken token)
    {
        if (_listing is not { } listing || listing.Timeline != held.Id)
            return true;
        if (listing.Fate is not null && clock.GetElapsedTime(listing.At) >= ListingPause)
            return true;
        foreach (string key in listing.Awaited)
        {
            if (await folder.Store.FindAsync(key, token) is not null)
                return true;
        }

        return false;
    }

    /// <param name="Timeline">The ID of the standby's timeline at the time of the listing.</param>
    /// <param name="Awaited">The keys of the files that did not exist, and that would change the fate.</param>
    private sealed record Listing(string Timeline, SourceFate? Fate, string[] Awaited, long At);
}
