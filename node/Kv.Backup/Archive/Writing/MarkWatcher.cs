using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Looks for a <see cref="ReplacementMark"/> of the archived cluster, or of one from which it was restored. It
/// needs no member. A replaced cluster is still archived, because it may have writes that its successor lacks.
/// </summary>
public sealed class MarkWatcher(ArchiveFolder folder, ArchiverOptions options)
{
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(10);

    /// <summary>A request that was sent during an outage may never get an answer.</summary>
    private static readonly TimeSpan ReadLimit = TimeSpan.FromSeconds(15);

    private (string ClusterId, IReadOnlyList<string> Earlier)? _ancestry;
    private volatile Finding? _finding;
    private volatile string? _unmarkedId;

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
            Finding found = await LookAsync(clusterId, cancellationToken);
            Publish(found);
            _unmarkedId = found.IsReplaced ? null : clusterId;
        }
        catch
        {
            _unmarkedId = null;
            throw;
        }
    }

    private async Task<Finding> LookAsync(string clusterId, CancellationToken token)
    {
        // The cluster's own mark comes first, because listing a large archive takes a while.
        IReadOnlyList<ReplacementMark> own = await ReadAsync(clusterId, token);
        if (own.FirstOrDefault(Stops) is { } stopping)
            return new Finding(IsReplaced: true, stopping.ReplacedBy);

        bool isReplaced = own.Count > 0;
        if (isReplaced && IsReplaced != true)
            Publish(new Finding(IsReplaced: true, ReplacedBy: null));
        IReadOnlyList<string> earlier = await FindEarlierIdsAsync(clusterId, token);
        foreach (string id in earlier)
        {
            foreach (ReplacementMark mark in await ReadAsync(id, token))
            {
                isReplaced = true;
                bool isSuccessor = earlier.Append(clusterId).Contains(mark.ReplacedBy);
                if (!isSuccessor && IsOfThisOwner(mark) && Stops(mark))
                    return new Finding(IsReplaced: true, mark.ReplacedBy);
            }
        }

        return new Finding(isReplaced, ReplacedBy: null);
    }

    private bool Stops(ReplacementMark mark) => mark.Stops(options.Recipients, options.Formats);

    // The timelines' records are not signed. A forged one could link this cluster to any other that has a valid mark.
    private bool IsOfThisOwner(ReplacementMark mark) =>
        options.Recipients is "" || (mark.Owner is not null && mark.Owner == options.Owner);

    private async Task<IReadOnlyList<string>> FindEarlierIdsAsync(string clusterId, CancellationToken token)
    {
        if (_ancestry is { } known && known.ClusterId == clusterId)
            return known.Earlier;
        ArchiveContents contents = await ArchiveContents.ReadAsync(folder, token);
        IReadOnlyList<string> earlier = contents.EarlierIdsOf(clusterId, options.Owner);
        _ancestry = (clusterId, earlier);
        return earlier;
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

    private sealed record Finding(bool IsReplaced, string? ReplacedBy);
}
