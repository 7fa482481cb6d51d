using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Looks for a <see cref="ReplacementMark"/> of the archived cluster, or of one of its earlier
/// lives. This class needs no member. A replaced cluster is still archived, because it may have writes that its
/// successor lacks.</summary>
public sealed class MarkWatcher(ArchiveFolder folder, ArchiverOptions options)
{
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(10);

    /// <summary>A request that was sent during an outage may never get an answer.</summary>
    private static readonly TimeSpan ReadLimit = TimeSpan.FromSeconds(15);

    private Ancestry? _ancestry;
    private volatile Finding? _finding;
    private volatile string? _unmarkedId;

    /// <summary>Whether the marks are read for a cluster that is about to form without any data.</summary>
    public bool IsFoundedEmpty { get; init; }

    /// <summary>The time between two steps.</summary>
    public TimeSpan Pause => new[] { options.Interval, PauseMax }.Min();

    /// <summary>Whether a standby has taken over from the cluster; null until that is known. Thread-safe.</summary>
    public bool? IsReplaced => _finding?.IsReplaced;

    /// <inheritdoc cref="ArchiveStatus.ReplacedBy"/>
    public string? ReplacedBy => _finding?.ReplacedBy;

    /// <summary>Whether the last step succeeded, and found no mark for this cluster. Thread-safe.</summary>
    public bool IsUnmarked(string clusterId) => _unmarkedId == clusterId;

    /// <summary>Looks once. After a failure, call it again.</summary>
    public async Task StepAsync(ArchiveProgress? progress, CancellationToken cancellationToken)
    {
        if ((progress?.Timeline.ClusterId ?? options.ClusterId) is not { } clusterId)
            return;
        try
        {
            Finding found = await LookAsync(clusterId, progress, cancellationToken);
            Publish(found);
            _unmarkedId = found.IsReplaced ? null : clusterId;
        }
        catch
        {
            _unmarkedId = null;
            throw;
        }
    }

    private async Task<Finding> LookAsync(string clusterId, ArchiveProgress? progress, CancellationToken token)
    {
        // The cluster's own mark comes first, because listing a large archive takes a while.
        IReadOnlyList<ReplacementMark> own = await ReadAsync(clusterId, token);
        if (own.FirstOrDefault(Stops) is { } stopping)
            return new Finding(IsReplaced: true, stopping.ReplacedBy);

        bool isReplaced = own.Count > 0;
        if (isReplaced && IsReplaced != true)
            Publish(new Finding(IsReplaced: true, ReplacedBy: null));
        Ancestry ancestry = await ReadAncestryAsync(clusterId, progress?.Timeline.Id, token);
        List<ReplacementMark> inherited = await ReadInheritedAsync(ancestry, token);
        if (inherited.Count > ancestry.MarkCount)
        {
            // Before a new mark takes effect, a fresh listing must confirm that its cluster has stopped writing here.
            _ancestry = null;
            ancestry = await ReadAncestryAsync(clusterId, progress?.Timeline.Id, token);
            inherited = await ReadInheritedAsync(ancestry, token);
            _ancestry = ancestry with { MarkCount = inherited.Count };
        }

        bool Applies(ReplacementMark mark) => ancestry.Certain.Contains(mark.ClusterId)
            && !mark.NamesOneOf([clusterId, .. ancestry.EarlierLives]);
        ReplacementMark? binding = inherited.Find(mark => Applies(mark) && Stops(mark) && IsProven(mark, progress));
        return new Finding(isReplaced || inherited.Count > 0, binding?.ReplacedBy);
    }

    private bool Stops(ReplacementMark mark) => mark.Stops(options.Recipients, options.Formats);

    /// <summary>Whether the mark of another cluster is proven to be that of an earlier life of this cluster. The
    /// timelines' records are not signed, so a forged record could link this cluster to any cluster with a valid mark.
    /// If the archive is encrypted, the proof must therefore come from outside those records.</summary>
    private bool IsProven(ReplacementMark mark, ArchiveProgress? progress)
    {
        if (options.Recipients is "" || (mark.Owner is not null && mark.Owner == options.Owner))
            return true;
        if (progress?.Origin?.GetTakenOverIds().Contains(mark.ClusterId) == true)
            return false;
        if (progress?.Origin?.GetRestoredIds().Contains(mark.ClusterId) == true)
            return true;

        // Data from this very folder is the successor's only after a promotion, which the link would name.
        bool isFromHere = progress?.Origin is { Kind: LinkKind.Restore } restore && restore.Url == folder.Url;
        bool lacksSuccessorsData = isFromHere || (progress?.IsFoundedEmpty ?? IsFoundedEmpty);
        return lacksSuccessorsData && mark.IsSignedFor(folder.Url, options.Recipients, options.Formats);
    }

    /// <summary>Reads the marks of the cluster's earlier lives, except those whose successor the cluster has
    /// taken over from in turn.</summary>
    private async Task<List<ReplacementMark>> ReadInheritedAsync(Ancestry ancestry, CancellationToken token)
    {
        List<ReplacementMark> marks = [];
        foreach (string id in ancestry.EarlierLives)
            marks.AddRange((await ReadAsync(id, token)).Where(mark => !mark.NamesOneOf(ancestry.TakenOver)));
        return marks;
    }

    /// <param name="timelineId">The timeline that is being archived; null if none is open yet.</param>
    private async Task<Ancestry> ReadAncestryAsync(string clusterId, string? timelineId, CancellationToken token)
    {
        // The archive is listed again only if the timeline is not the one that the last listing found.
        if (_ancestry is { } known && known.ClusterId == clusterId && (timelineId ?? known.Timeline) == known.Timeline)
            return known;
        var history = new DataHistory(await ArchiveContents.ReadAsync(folder, token));
        if (history.PresentOf(clusterId, options.Owner) is not { } present)
            return _ancestry = new Ancestry(clusterId, timelineId, [], [], []);

        Lineage lineage = history.LineageOf(present);
        string[] earlier = [.. lineage.Lives.Except([clusterId])];
        return _ancestry = new Ancestry(
            clusterId, timelineId ?? present.Id, earlier, [.. history.CertainLivesOf(present)], lineage.TakenOver);
    }

    private async Task<IReadOnlyList<ReplacementMark>> ReadAsync(string clusterId, CancellationToken token)
    {
        using var timeout = new CancellationTokenSource(ReadLimit, options.Clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, token);
        try
        {
            return await ReplacementMark.ReadAsync(folder, clusterId, either.Token);
        }
        catch (StoreDeniedException) when (IsReplaced != true)
        {
            // A mark that another user has put on a volume cannot be read, but is still a reason to warn.
            if (await folder.Store.FindAsync(folder.ReplacedKey(clusterId), token) is not null)
                Publish(new Finding(IsReplaced: true, ReplacedBy: null));
            throw;
        }
        catch (OperationCanceledException) when (!token.IsCancellationRequested)
        {
            string url = folder.Store.UrlOf(folder.ReplacedKey(clusterId));
            throw new IOException($"could not read {url}: no answer within {GoDuration.Format(ReadLimit)}");
        }
    }

    private void Publish(Finding found)
    {
        if (found.IsReplaced && found != _finding)
        {
            options.Log(found.ReplacedBy is null
                ? "a standby has replaced this cluster; keep clients away from it"
                : $"the cluster {found.ReplacedBy} has replaced this one; keep clients away from it");
        }

        _finding = found;
    }

    /// <summary>What a listing of the archive has shown about the clusters before the archived one.</summary>
    /// <param name="Timeline">The ID of the timeline that the cluster had at the time.</param>
    /// <param name="Certain">The lives whose mark stops the cluster. The marks of the others only warn,
    /// because the cluster may have taken over from their successor without a record of that.</param>
    /// <param name="TakenOver">See <see cref="Lineage.TakenOver"/>.</param>
    private sealed record Ancestry(
        string ClusterId, string? Timeline, string[] EarlierLives, string[] Certain, IReadOnlyList<string> TakenOver)
    {
        /// <summary>How many marks of earlier lives existed at the time of the listing.</summary>
        public int MarkCount { get; init; }
    }

    private sealed record Finding(bool IsReplaced, string? ReplacedBy);
}
