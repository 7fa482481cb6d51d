namespace Kv.Snapshots;

/// <summary>Deletes what no restore within the window needs. It touches only timelines that are related to the running
/// cluster: others may be all that is left of a lost one.</summary>
internal sealed class ArchiveRetention(ArchiveFolder folder, ArchiverOptions options)
{
    /// <summary>An attempt to take a base is over by then.</summary>
    private static readonly TimeSpan AttemptLimit = TimeSpan.FromDays(1);

    /// <param name="trimming">Gets the remaining bases of a timeline, before anything of it is deleted.</param>
    public async Task RunAsync(
        ArchiveProgress progress, Action<BaseRecord, BaseRecord> trimming, CancellationToken cancellationToken)
    {
        // A mark has the earlier time of this machine's clock and a member's, so one that jumps ahead deletes nothing.
        DateTime now = ArchiveTime.ToTime(progress.End.Mark.Time);
        DateTime start = now - options.KeepFor;
        ArchiveContents contents = await ArchiveContents.ReadAsync(folder, cancellationToken);
        IReadOnlyList<Timeline> related = contents.RelatedTo(progress.Timeline.ClusterId, options.Owner);
        foreach (Timeline timeline in contents.All.Where(each => each.Damage is null))
        {
            try
            {
                if (related.Contains(timeline))
                    await TrimAsync(timeline, timeline.Number < progress.Timeline.Number);
                else if (timeline is { Record: null, Segments.Last: 0 } && contents.Damage.Count == 0)
                    await DeleteBasesAsync(timeline, [], start - AttemptLimit, cancellationToken);
            }
            catch (Exception kept) when (kept is ObjectLockedException or ArchiveDamagedException)
            {
                options.Log($"retention leaves the timeline {timeline.Id} for later: {kept.Message}");
            }
        }

        async Task TrimAsync(Timeline timeline, bool hasEnded)
        {
            // Without a base, an earlier deletion was interrupted.
            if (hasEnded && (timeline.Bases.Count == 0
                || (await timeline.ReadEndAsync(folder, cancellationToken)).Mark.Time < ArchiveTime.ToMark(start)))
            {
                await DeleteAsync(timeline, start, cancellationToken);
                return;
            }

            if (timeline.Bases.Count == 0)
                return;
            int oldest = Math.Max(0, timeline.Bases.ToList().FindLastIndex(each => each.Time <= start));
            BaseRecord[] kept = [.. timeline.Bases.Skip(oldest)];
            trimming(kept[0], kept[^1]);
            foreach (BaseRecord expired in timeline.Bases.Take(oldest))
                await folder.DeleteBaseAsync(timeline.Id, expired.Name, cancellationToken);
            await DeleteBasesAsync(timeline, timeline.Bases, now - AttemptLimit, cancellationToken);

            // The segment before a base's stays too, because it may be the last.
            await DeleteSegmentsAsync(timeline, kept.Min(each => each.Segment) - 2, cancellationToken);
        }
    }

    private async Task DeleteAsync(Timeline timeline, DateTime start, CancellationToken cancellationToken)
    {
        if (timeline.Attempts.Values.Any(time => time > start) && timeline.Bases.Count == 0)
            return; // A record was deleted by hand, and the rest may still be wanted.
        options.Log($"deleting the timeline {timeline.Number}, which ended before {start:u}");
        foreach (BaseRecord expired in timeline.Bases)
            await folder.DeleteBaseAsync(timeline.Id, expired.Name, cancellationToken);
        await DeleteBasesAsync(timeline, timeline.Bases, DateTime.MaxValue, cancellationToken);
        await DeleteSegmentsAsync(timeline, timeline.Segments.Last, cancellationToken);
        await folder.DeleteAsync(folder.TimelineKey(timeline.Number), cancellationToken);
    }

    private async Task DeleteBasesAsync(
        Timeline timeline, IReadOnlyList<BaseRecord> except, DateTime before, CancellationToken cancellationToken)
    {
        foreach ((string name, DateTime time) in timeline.Attempts)
        {
            if (time < before && except.All(each => each.Name != name))
                await folder.DeleteBaseAsync(timeline.Id, name, cancellationToken);
        }
    }

    private async Task DeleteSegmentsAsync(Timeline timeline, long last, CancellationToken cancellationToken)
    {
        for (long sequence = Math.Max(1, timeline.Segments.First); sequence <= last; sequence++)
            await folder.DeleteAsync(folder.SegmentKey(timeline.Id, sequence), cancellationToken);
    }
}
