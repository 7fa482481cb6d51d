using Kv.Replication;

namespace Kv.Snapshots;

/// <summary>The part of a timeline that can be restored.</summary>
public sealed record TimelineWindow(Timeline Timeline, LogEnd End)
{
    public TimeMark From => Timeline.Bases[0].Mark;

    public TimeMark Until => End.Mark;

    /// <summary>The damage to the end of the log, if there is any. The window then ends before it.</summary>
    public ArchiveDamagedException? Damage { get; private init; }

    public static async Task<TimelineWindow> ReadAsync(
        ArchiveFolder folder, Timeline timeline, CancellationToken cancellationToken)
    {
        try
        {
            return new TimelineWindow(timeline, await timeline.ReadEndAsync(folder, cancellationToken));
        }
        catch (ArchiveDamagedException damage)
        {
            LogEnd end = await FindSoundEndAsync(folder, timeline, cancellationToken);
            return new TimelineWindow(timeline, end) { Damage = damage };
        }
    }

    public bool Covers(RestoreTarget target) => target switch
    {
        { Time: { } time } => ArchiveTime.ToMark(time) is var mark && mark >= From.Time && mark <= Until.Time,
        { Revision: { } revision } => revision >= From.Revision && revision <= Until.Revision,
        { Index: { } index } => index >= From.Index && index <= End.Last,
        _ => true,
    };

    public override string ToString() =>
        $"timeline {Timeline.Number} of the cluster {Timeline.Record!.ClusterId} reaches from "
        + $"{ArchiveTime.ToText(From.Time)} (revision {From.Revision}) to {ArchiveTime.ToText(Until.Time)} "
        + $"(revision {Until.Revision}){(Damage is null ? "" : $", and {Damage.Message}")}";

    private static async Task<LogEnd> FindSoundEndAsync(
        ArchiveFolder folder, Timeline timeline, CancellationToken token)
    {
        for (long sequence = timeline.Segments.Last - 1; sequence >= timeline.Bases[0].Segment; sequence--)
        {
            try
            {
                SealedFile<SegmentHeader> file = await folder.ReadSegmentAsync(timeline.Id, sequence, token);
                return LogEnd.Of(file.Header, file.Sha256);
            }
            catch (ArchiveDamagedException)
            {
                // Try the one before it.
            }
        }

        return LogEnd.Of(timeline.Bases[0]);
    }
}
