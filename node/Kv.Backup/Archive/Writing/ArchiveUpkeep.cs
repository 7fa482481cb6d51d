namespace Kv.Backup;

/// <summary>Looks for lost files, applies retention and takes new bases. It runs beside the <see cref="LogArchiver"/>,
/// because all that can take much longer than an interval.</summary>
public sealed class ArchiveUpkeep(
    LogArchiver archiver, MarkWatcher marks, ArchiveFolder folder, IArchiveSource source, ArchiverOptions options)
{
    private static readonly TimeSpan FirstRetryPause = TimeSpan.FromMinutes(1);

    private readonly BaseTaker _bases = new(folder, source, options);
    private readonly ArchiveRetention _retention = new(folder, options);
    private ArchiveProgress? _earlier;
    private BaseRecord? _taken;
    private long? _trimmedAt;
    private long _steps;
    private int _trimCount;
    private volatile TrimFailure? _trimFailure;

    /// <summary>The number of finished retention passes, including failed ones. Thread-safe.</summary>
    public int TrimCount => Volatile.Read(ref _trimCount);

    /// <summary>Why retention keeps more than its window; null if it does not, or if only a lock is in the way. The
    /// error of a pass stays until a later pass succeeds. Thread-safe.</summary>
    public string? RetentionProblem
    {
        get
        {
            // A replaced cluster makes no further pass, because it must keep all its files.
            if (_trimFailure is { } failure && marks.IsReplaced != true)
                return failure.Cause;
            if (archiver.Progress is not { } progress)
                return null;
            BaseRecord? oldest = progress.Bases.Skip(1).Reverse().TakeWhile(each => each.IsUnconfirmed).LastOrDefault();
            if (oldest is null || progress.End.Watched - oldest.Watched < options.KeepFor.TotalMilliseconds)
                return null;
            return $"no member has confirmed the base {oldest.Name} or a later one, so older files are kept and the "
                + "archive grows; the archiver's log says why";
        }
    }

    /// <inheritdoc cref="ArchiveRetention.Stall"/>
    public RetentionStall? RetentionStall => _retention.Stall;

    // Each pass lists the archive, and listings cost money. A failed pass is repeated sooner, so that a brief outage
    // of the store is not reported for an hour.
    private TimeSpan TrimInterval =>
        new[] { TimeSpan.FromHours(1), options.KeepFor / 4, _trimFailure?.RetryPause ?? TimeSpan.MaxValue }.Min();

    /// <summary>Does what is due. After a failure, call it again.</summary>
    public async Task StepAsync(CancellationToken cancellationToken)
    {
        if (archiver.Progress is not { } progress)
            return;

        // Use the log's end as of the previous step: the snapshot may come from a follower that is behind the newest
        // segment, and a base must not be older than the end that it is paired with.
        LogEnd before = (_earlier?.Timeline.Id == progress.Timeline.Id ? _earlier : progress).End;
        _earlier = progress;
        if (_taken is not null)
            await RecordAsync(_taken, progress, cancellationToken);
        try
        {
            // A replaced cluster deletes nothing: the moments before the promotion are only here.
            if (!marks.IsUnmarked(progress.Timeline.ClusterId))
                return;

            // Run retention before taking a base: it frees space in a full store, and finds other archivers' bases.
            if (_trimmedAt is not { } last || options.Clock.GetElapsedTime(last) >= TrimInterval
                || await HasLostNewestAsync(progress, cancellationToken))
            {
                await TryTrimAsync(archiver.Progress, cancellationToken);
            }
        }
        finally
        {
            // A lookup that always fails, or a pass that is always due, must not keep bases from being taken.
            if (_taken is null && archiver.Progress is { } now && now.Timeline == progress.Timeline && NeedsBase(now))
                await TakeAsync(now.Timeline, now.Bases.Count > 0 ? before : now.End, cancellationToken);
        }
    }

    // Checks now and then that the newest base still exists. If the folder was emptied or unmounted, writing segments
    // still succeeds, but nothing can be restored.
    private async Task<bool> HasLostNewestAsync(ArchiveProgress progress, CancellationToken cancellationToken)
    {
        if (progress.Bases is not [.., var newest] || ++_steps % ArchiverOptions.IdleIntervals != 0)
            return false;
        string key = folder.BaseKey(newest.Timeline, newest.Name, ArchiveFolder.BaseEnding);
        return await folder.Store.FindAsync(key, cancellationToken) is null;
    }

    private bool NeedsBase(ArchiveProgress progress) => progress.Bases is not [.., var newest]
        || newest.Recipients != options.Recipients || newest.Index < progress.End.Change?.Index
        || Math.Max(progress.End.Watched - newest.Watched, progress.End.Mark.Time - newest.Mark.Time)
            >= options.BaseInterval.TotalMilliseconds;

    private async Task TryTrimAsync(ArchiveProgress progress, CancellationToken cancellationToken)
    {
        _trimmedAt = options.Clock.GetTimestamp();
        string? cause = await ArchiverStep.TryAsync(token => TrimAsync(progress, token), cancellationToken);
        Interlocked.Increment(ref _trimCount);
        if (cause is null)
            return;
        options.Log($"cannot apply retention: {cause}");
        _trimFailure = new TrimFailure(cause, _trimFailure is null ? FirstRetryPause : 2 * TrimInterval);
    }

    private async Task TrimAsync(ArchiveProgress progress, CancellationToken cancellationToken)
    {
        TimelineRecord timeline = progress.Timeline;
        ArchiveContents contents = await ArchiveContents.ReadAsync(folder, cancellationToken);
        var history = new DataHistory(contents);
        string? owner = history.OwnerOf(timeline.ClusterId, options.Owner);
        IReadOnlyList<Timeline> line = history.RelatedTo(timeline.ClusterId, owner);
        if (line is [.., var last] && last.Number > timeline.Number)
        {
            archiver.Reopen(); // Another archiver has begun it.
            return;
        }

        try
        {
            await _retention.RunAsync(
                contents, progress, bases => archiver.NoteBases(timeline.Id, _ => bases), cancellationToken);
        }
        finally
        {
            // A lifecycle rule may have expired the timeline's record. Write it again, because earlier releases do not
            // read its copy in the base records.
            if (await folder.Store.FindAsync(folder.TimelineKey(timeline.Number), cancellationToken) is null)
                await folder.CreateAsync(folder.TimelineKey(timeline.Number), timeline, cancellationToken);
        }

        _trimFailure = null;
    }

    private async Task TakeAsync(TimelineRecord timeline, LogEnd before, CancellationToken cancellationToken)
    {
        if (archiver.Progress!.Bases.Count == 0)
            options.Log("a lost file keeps the latest moment from being restored, so a base is taken now");
        BaseRecord taken =
            await _bases.TakeAsync(timeline.Id, timeline.ParseClusterId(), before.Segment + 1, cancellationToken);
        if (taken.Index >= before.Last)
            _taken = taken;
        else
            await BaseTaker.TryDeleteAsync(folder, taken.Timeline, taken.Name, cancellationToken);
    }

    // After a quorum recovery, the snapshot could belong to another history. So the base is recorded only once the
    // archived log has reached its index, and a later check shows that the cluster still continues that log.
    private async Task RecordAsync(BaseRecord taken, ArchiveProgress progress, CancellationToken cancellationToken)
    {
        LogEnd end = progress.End;
        if (taken.Timeline != progress.Timeline.Id)
        {
            await BaseTaker.TryDeleteAsync(folder, taken.Timeline, taken.Name, cancellationToken);
            _taken = null;
        }
        else if (end.Mark.Index >= taken.Index && await archiver.IsOnTimelineAsync(progress, cancellationToken))
        {
            DateTime time = ArchiveTime.ToTime(end.Mark.Time);
            taken = taken with { Of = progress.Timeline, Time = time, Watched = end.Watched, Change = end.Change };
            await _bases.RecordAsync(taken, cancellationToken);
            options.Log($"took a base at revision {taken.Revision}");
            archiver.NoteBases(taken.Timeline, bases => [.. bases, taken]);
            _taken = null;
        }
    }

    /// <summary>Why the last retention pass has failed, and how long after its start the next one is due.</summary>
    private sealed record TrimFailure(string Cause, TimeSpan RetryPause);
}
