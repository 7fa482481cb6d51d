using Kv.Primitives;
using Kv.Replication;

namespace Kv.Backup;

/// <summary>How reliable a timeline's marks are around a given time, from best to worst.</summary>
internal enum TimeDoubt
{
    None,
    ClocksDiffered,

    /// <summary>The nearest marks are far apart: the cluster was idle or down, or its clock jumped.</summary>
    Unwatched,
}

/// <summary>Finds the last entry that is known to have been applied by a time.</summary>
internal sealed class TimeSearch(ArchiveFolder folder, TimelineWindow window, Action<string> warn)
{
    /// <summary>In milliseconds. A larger skew means that one clock is plainly wrong, so the search does not compensate
    /// for it.</summary>
    private const long PlausibleSkew = 60_000;

    private const long WatchedMax = 600_000;

    private ArchiveDamagedException? _damage;

    public async Task<TimeDoubt> RateAsync(DateTime target, CancellationToken cancellationToken)
    {
        long time = ArchiveTime.ToMark(target);
        (TimeMark before, TimeMark after, long skew) = await FindMarksAsync(time, cancellationToken);
        return IsUnwatched(before, after, time) ? TimeDoubt.Unwatched
            : skew != 0 ? TimeDoubt.ClocksDiffered
            : TimeDoubt.None;
    }

    /// <exception cref="CommandFailedException">The archive does not know the state at that time.</exception>
    public async Task<ulong> FindAsync(DateTime target, CancellationToken cancellationToken)
    {
        long time = ArchiveTime.ToMark(target);
        (TimeMark before, TimeMark after, long skew) = await FindMarksAsync(time, cancellationToken);
        if (skew != 0)
        {
            // If the other clock was right, the leader's marks are too early, and writes after the target would be
            // restored. So search for an earlier time.
            bool goesBack = skew is > 0 and <= PlausibleSkew && time - skew >= window.From.Time;
            warn($"At that time, another clock was {ArchiveTime.SkewText(skew)} the leader's, which counts. "
                + (goesBack ? "To leave out later writes, the restore stops that much earlier." : "Check the result."));
            if (goesBack)
                (before, after, _) = await FindMarksAsync(time -= skew, cancellationToken);
        }

        if (IsUnwatched(before, after, time))
        {
            warn($"The archive has no times from {ArchiveTime.ToText(before.Time)} to "
                + $"{ArchiveTime.ToText(after.Time)}. Either nothing was written, or a clock jumped.");
        }

        return after.Revision == before.Revision || time - before.Time <= TimeMark.Tolerance
            ? before.Index
            : throw new CommandFailedException(
                $"the archive does not know when revisions {before.Revision + 1} to {after.Revision} were written: "
                + $"between {ArchiveTime.ToText(before.Time)} and {ArchiveTime.ToText(after.Time)}; restore to one of "
                + $"these times, or to a revision{(_damage is null ? "" : $"; {_damage.Message}")}");
    }

    private static bool IsUnwatched(TimeMark before, TimeMark after, long time) =>
        after.Time - before.Time > WatchedMax && time - before.Time > TimeMark.Tolerance;

    private async Task<(TimeMark Before, TimeMark After, long Skew)> FindMarksAsync(long time, CancellationToken token)
    {
        BaseRecord start = window.Timeline.Bases.Last(each => each.Mark.Time <= time);
        (TimeMark before, long skew) = (start.Mark, 0);
        SegmentHeader? passing = null;
        for ((long low, long high) = (start.Segment, window.End.Segment); low <= high;)
        {
            long middle = (low + high) / 2;
            SegmentHeader? header = await ReadFromAsync(middle, high, token);
            if (header is not null && header.Marks[^1].Time <= time)
                (low, before, skew) = (header.Sequence + 1, header.Marks[^1], header.Skew);
            else
                (high, passing) = (middle - 1, header ?? passing);
        }

        // The first segment that ends after the time has marks on both sides of it, unless its predecessor is lost.
        before = (passing?.Marks ?? []).LastOrDefault(each => each.Time <= time, before);
        TimeMark after = (passing?.Marks ?? []).FirstOrDefault(each => each.Time > time, window.Until);
        return (before, after, passing?.Skew ?? skew);
    }

    /// <returns>The header of the first readable segment from <paramref name="first"/> on; null if too many in a row
    /// are damaged.</returns>
    private async Task<SegmentHeader?> ReadFromAsync(long first, long last, CancellationToken token)
    {
        for (long sequence = first; sequence <= Math.Min(last, first + SegmentChain.SkippedMax); sequence++)
        {
            try
            {
                return (await folder.ReadSegmentAsync(window.Timeline.Id, sequence, token)).Header;
            }
            catch (ArchiveDamagedException damage)
            {
                _damage = damage;
            }
        }

        return null;
    }
}
