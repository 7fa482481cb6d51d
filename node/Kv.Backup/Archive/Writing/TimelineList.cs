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
    internal const int CountMax = 16;

    /// <summary>With 16 recipients each, the status still fits the 32 KiB that earlier operators accept.</summary>
    internal const int KeyPeriodsMax = 24;

    private volatile IReadOnlyList<TimelineStatus>? _listed;
    private volatile IReadOnlyList<KeyPeriod> _keys = [];
    private volatile Past? _past;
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
        int? current = progress?.Timeline.Number ?? listed.LastOrDefault()?.Timeline;
        _past = await ReadPastAsync(contents, current, cancellationToken);
        _current = current;
        _trimCount = trimCount;
        _keys = keys;
        _listed = listed;
    }

    /// <summary>The timeline with the newest write of an earlier cluster, if the archived cluster began without that
    /// cluster's data; otherwise null. Thread-safe.</summary>
    public TimelineStatus? EarlierLifeOf(ArchiveProgress? progress) =>
        _past is { } past && past.Timeline == progress?.Timeline.Id ? past.EarlierLife : null;

    /// <summary>The latest promotion in the archived cluster's past; null if none is known. Thread-safe.</summary>
    public DataLink? PromotionOf(ArchiveProgress? progress)
    {
        if (progress?.Timeline.Continues is { Kind: LinkKind.Promotion } own)
            return own;
        return _past is { } past && past.Timeline == progress?.Timeline.Id ? past.Promotion : null;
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

    private async Task<Past?> ReadPastAsync(ArchiveContents contents, int? current, CancellationToken token)
    {
        if (contents.Restorable.LastOrDefault(each => each.Number == current)?.Record is not { } present)
            return null;
        var history = new DataHistory(contents);
        TimelineStatus? earlierLife = null;
        int? lacked = history.EmptyStartOf(present)?.Timeline;
        if (contents.Restorable.FirstOrDefault(each => each.Number == lacked) is { } earlier)
        {
            TimelineWindow window = await TimelineWindow.ReadAsync(folder, earlier, token);
            if (window is { HasWrites: true, Whole: [var oldest, ..] })
                earlierLife = TimelineStatus.Of(earlier.Record!, oldest, window.End);
        }

        return new Past(present.Id, earlierLife, history.PromotionOf(present));
    }

    /// <summary>What the last listing has shown about the past of the timeline with this ID.</summary>
    private sealed record Past(string Timeline, TimelineStatus? EarlierLife, DataLink? Promotion);
}
