namespace Kv.Backup;

/// <summary>The part of a timeline that can be restored, as /status shows it.</summary>
public sealed record TimelineStatus(
    int Timeline, string ClusterId, DateTime From, long FromRevision, DateTime Until, long UntilRevision)
{
    public static TimelineStatus Of(TimelineRecord timeline, BaseRecord oldest, LogEnd end) => new(
        timeline.Number,
        timeline.ClusterId,
        end.StartOf(oldest),
        oldest.Revision,
        ArchiveTime.ToTime(end.Mark.Time),
        end.Mark.Revision);
}

/// <summary>Keeps the list of an archive's timelines. It needs no member, so the list is known while the cluster is
/// down. Listings cost money, so it reads the archive again only after retention or a change of the timeline.</summary>
public sealed class TimelineList(ArchiveFolder folder)
{
    private const int CountMax = 16;

    /// <summary>With 16 recipients each, the status still fits the 32 KiB that earlier operators accept.</summary>
    private const int KeyPeriodsMax = 24;

    private volatile IReadOnlyList<TimelineStatus>? _listed;
    private volatile IReadOnlyList<KeyPeriod> _keys = [];
    private int? _current;
    private int _trimCount;

    /// <summary>Reads the archive if the list may be stale. After a failure, call it again.</summary>
    /// <param name="trimCount">See <see cref="ArchiveUpkeep.TrimCount"/>.</param>
    public async Task StepAsync(ArchiveProgress? progress, int trimCount, CancellationToken cancellationToken)
    {
        // Save the current progress in the list. Otherwise a timeline that ends would revert to its last listed end.
        _listed = With(progress);
        _keys = KeysWith(progress) ?? [];
        if (_listed is not null && trimCount == _trimCount && (progress?.Timeline.Number ?? _current) == _current)
            return;
        ArchiveContents contents = await ArchiveContents.ReadAsync(folder, cancellationToken);
        List<TimelineStatus> listed = [];
        List<KeyPeriod> keys = [];
        foreach (Timeline timeline in contents.Restorable.TakeLast(CountMax))
        {
            TimelineWindow window = await TimelineWindow.ReadAsync(folder, timeline, cancellationToken);
            if (window.Whole is [var oldest, ..])
                listed.Add(TimelineStatus.Of(timeline.Record!, oldest, window.End));
            keys.AddRange(KeyPeriod.Of(timeline.Number, window.Whole, window.End));
        }

        // An archiver that starts usually continues the newest timeline.
        _current = progress?.Timeline.Number ?? listed.LastOrDefault()?.Timeline;
        _trimCount = trimCount;
        _keys = keys;
        _listed = listed;
    }

    /// <summary>The newest periods, oldest first; null if none is known. Thread-safe.</summary>
    public IReadOnlyList<KeyPeriod>? KeysWith(ArchiveProgress? progress)
    {
        KeyPeriod[] keys =
        [
            .. _keys.Where(each => each.Timeline != progress?.Timeline.Number)
                .Concat(progress is null ? [] : KeyPeriod.Of(progress.Timeline.Number, progress.Bases, progress.End))
                .OrderBy(each => each.Timeline).TakeLast(KeyPeriodsMax),
        ];
        return keys.Length > 0 ? keys : null;
    }

    /// <summary>The newest timelines, oldest first; null until the archive has been read. Thread-safe.</summary>
    public IReadOnlyList<TimelineStatus>? With(ArchiveProgress? progress)
    {
        IReadOnlyList<TimelineStatus>? listed = _listed;
        if (listed is null || progress is null)
            return listed;
        return
        [
            .. listed.Where(each => each.Timeline != progress.Timeline.Number)
                .Concat(progress.Bases.Take(1)
                    .Select(oldest => TimelineStatus.Of(progress.Timeline, oldest, progress.End)))
                .OrderBy(each => each.Timeline).TakeLast(CountMax),
        ];
    }
}
