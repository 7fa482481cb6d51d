using Kv.Replication;

namespace Kv.Backup;

/// <summary>The part of a timeline that can be restored.</summary>
public sealed record TimelineWindow(Timeline Timeline, LogEnd End)
{
    public TimeMark From => Timeline.Bases[0].Mark;

    public TimeMark Until => End.Mark;

    /// <summary>Whether the cluster has ever had a key. A store that was never written to is at revision 1.</summary>
    public bool HasWrites => Until.Revision > 1;

    /// <summary>The damage to the end of the log, if there is any. The window then ends before it.</summary>
    public ArchiveDamagedException? Damage { get; private init; }

    /// <summary>The bases from which no file is missing up to the end, oldest first.</summary>
    public IReadOnlyList<BaseRecord> Whole { get; private init; } = [];

    /// <summary>The time of the oldest of those.</summary>
    public long WholeFrom => ArchiveTime.ToMark(End.StartOf(Whole[0]));

    /// <summary>The error for a missing or unreadable file that makes a base unusable; null if there is none.</summary>
    public ArchiveDamagedException? Loss { get; private init; }

    public static async Task<TimelineWindow> ReadAsync(
        ArchiveFolder folder, Timeline timeline, CancellationToken cancellationToken)
    {
        TimelineWindow window;
        try
        {
            window = new TimelineWindow(timeline, await timeline.ReadEndAsync(folder, cancellationToken));
        }
        catch (ArchiveDamagedException damage)
        {
            LogEnd end = await FindSoundEndAsync(folder, timeline, timeline.Segments.Last, cancellationToken);
            window = new(timeline, end) { Damage = damage };
        }

        var (whole, loss) = await timeline.SurveyAsync(folder, window.End.Segment, cancellationToken);
        return window with
        {
            Whole = [.. whole.Where(each => each.Index <= window.End.Last)],
            Loss = loss ?? timeline.Unreadable.Values.FirstOrDefault(),
        };
    }

    /// <summary>Splits the window at its missing segments, and returns the parts that have a base, oldest first.
    /// </summary>
    public async Task<IReadOnlyList<TimelineWindow>> SplitAsync(ArchiveFolder folder, CancellationToken token)
    {
        List<TimelineWindow> parts = [];
        long searched = -1;
        foreach (BaseRecord start in Timeline.Bases)
        {
            if (start.Segment <= searched)
                continue;
            if (await Timeline.FindMissingAsync(folder, start.Segment, End.Segment, token) is not { } missing)
                break;
            searched = missing;
            if (missing == start.Segment)
                continue;
            LogEnd end = await FindSoundEndAsync(folder, Timeline, missing - 1, token);
            var (whole, _) = await Timeline.SurveyAsync(folder, end.Segment, token);

            // A part ends at its last time mark, which can be before its last entry.
            parts.Add(this with
            {
                End = end,
                Whole = [.. whole.Where(each => each.Segment >= start.Segment && each.Index <= end.Mark.Index)],
            });
        }

        return [.. parts.Append(this).Where(each => each.Whole.Count > 0)];
    }

    /// <summary>Whether this timeline has later log of the same cluster, after a gap.</summary>
    public bool Follows(TimelineWindow other) => Timeline.Number > other.Timeline.Number
        && Timeline.Record is { Cause: TimelineCause.Gap or TimelineCause.Damage } own
        && (own.ClusterId, own.Origin) == (other.Timeline.Record!.ClusterId, other.Timeline.Record.Origin);

    public bool Covers(RestoreTarget target) => target switch
    {
        { Time: { } time } => ArchiveTime.ToMark(time) is var mark && mark >= From.Time && mark <= Until.Time,
        { Revision: { } revision } => revision >= From.Revision && revision <= Until.Revision,
        { Index: { } index } => index >= From.Index && index <= End.Last,
        _ => true,
    };

    public override string ToString() =>
        $"timeline {Timeline.Number} of the cluster {Timeline.Record!.ClusterId}{DescribeOrigin()} reaches from "
        + $"{ArchiveTime.ToText(ArchiveTime.ToMark(End.StartOf(Timeline.Bases[0])))} (revision {From.Revision}) to "
        + $"{ArchiveTime.ToText(Until.Time)} (revision {Until.Revision})"
        + $"{(Damage is null ? "" : $", and {Damage.Message}")}";

    private string DescribeOrigin() => Timeline.Record!.Continues switch
    {
        { Kind: LinkKind.Restore } link => $" (restored from {link.ClusterId})",
        { Kind: LinkKind.Promotion } link => $" (promoted from {link.ClusterId})",
        { Kind: LinkKind.Rebuild } => " (recovered from a survivor)",
        { Kind: LinkKind.Empty } => " (began empty)",
        _ => "",
    };

    private static async Task<LogEnd> FindSoundEndAsync(
        ArchiveFolder folder, Timeline timeline, long last, CancellationToken token)
    {
        for (long sequence = last; sequence >= Math.Max(1, timeline.Bases[0].Segment - 1); sequence--)
        {
            try
            {
                SealedFile<SegmentHeader> file = await folder.ReadSegmentAsync(timeline.Id, sequence, token);
                var end = LogEnd.Of(file.Header, file.Sha256);

                // The log may be sound only up to a moment before the oldest base, which restores without it.
                return end.Mark.Index >= timeline.Bases[0].Index ? end : LogEnd.Of(timeline.Bases[0]);
            }
            catch (ArchiveDamagedException)
            {
                // Try the one before it.
            }
        }

        return LogEnd.Of(timeline.Bases[0]);
    }
}
