namespace Kv.Backup;

/// <summary>Works out the <see cref="DataLink"/> of a timeline that is about to begin.</summary>
/// <param name="origin">What a member's data directory says about the cluster's origin; null if no member knows.
/// </param>
internal sealed class TimelineLinker(ArchiveFolder folder, ArchiveContents contents, DataLink? origin)
{
    private readonly DataHistory _history = new(contents);

    /// <param name="record">The new timeline, whose cause is final.</param>
    /// <returns>Null if it is not known where the data came from.</returns>
    public async Task<DataLink?> FindAsync(TimelineRecord record, CancellationToken token)
    {
        TimelineRecord[] own =
        [
            .. contents.Restorable.Select(each => each.Record!).Where(each => each.ClusterId == record.ClusterId),
        ];

        // A member keeps reporting its origin for good, so the origin is news only until a timeline has recorded it.
        // Without Kubernetes, a restored cluster may have the ID of an earlier one.
        if (origin is not null && !own.Any(each => HasRecorded(each, origin)))
            return origin.Kind == LinkKind.Restore ? WithPromotionsOfPlace(record, origin) : origin;

        // A member that reports no origin does not prove an empty start, because the restored member may be gone.
        if (record.Origin == record.Number || (own.Length == 0 && record.Foundings is not null))
            return await LinkEmptyStartAsync(token);
        if (own.Length == 0)
            return null;

        TimelineRecord previous = own[^1];
        bool isAfterGap = record.Cause is TimelineCause.Gap or TimelineCause.Damage;
        return isAfterGap ? previous.Continues : RebuildOf(previous);
    }

    private static bool HasRecorded(TimelineRecord timeline, DataLink link) =>
        timeline.Continues is { } recorded && recorded with { TakenOver = link.TakenOver } == link;

    // A restore knows only the past of its data. The link must also tell of the promotions in the cluster's place,
    // because an outdated mark would stop the cluster once retention has deleted the promoted cluster's timeline.
    private DataLink WithPromotionsOfPlace(TimelineRecord record, DataLink restore) =>
        restore with { TakenOver = DataLink.Join(_history.LineageOf(record with { Continues = restore }).TakenOver) };

    // The surviving member may have been behind the archive or ahead of it, so the revision is not known.
    private DataLink RebuildOf(TimelineRecord previous)
    {
        Lineage lineage = _history.LineageOf(previous);
        return new DataLink(LinkKind.Rebuild, previous.ClusterId)
        {
            Url = folder.Url,
            Timeline = previous.Number,
            RestoredFrom = DataLink.Join(lineage.RestoredFrom.Skip(1)),
            TakenOver = DataLink.Join(lineage.TakenOver),
        };
    }

    /// <summary>Returns a link to the cluster that wrote here before; null if there is none.</summary>
    private async Task<DataLink?> LinkEmptyStartAsync(CancellationToken token)
    {
        if (contents.Restorable is not [.., var newest])
            return null;
        TimelineWindow window = await TimelineWindow.ReadAsync(folder, newest, token);
        DataLink link = new(LinkKind.Empty, newest.Record!.ClusterId)
        {
            Url = folder.Url,
            Timeline = newest.Number,
            Revision = window.Until.Revision,
        };

        // If the cluster before this one was empty too, the writes that matter are those of the one before that.
        return window.HasWrites ? link : _history.EmptyStartOf(newest.Record) ?? link;
    }
}
