using Kvoperator;

namespace Kv.Replication;

/// <summary>At this time, a member had applied its log up to exactly this entry.</summary>
/// <param name="Time">In Unix milliseconds.</param>
public readonly record struct TimeMark(ulong Index, long Revision, long Time)
{
    /// <summary>Times that differ by at most this many milliseconds are treated as equal.</summary>
    public const long Tolerance = 1000;

    /// <summary>Appends this mark. An entry needs only its first and its last mark.</summary>
    public void AddTo(List<TimeMark> marks)
    {
        if (marks.Count >= 2 && marks[^2].Index == Index)
            marks[^1] = this;
        else
            marks.Add(this);
    }
}

/// <summary>Records when each entry that is not archived yet was applied, because log entries have no timestamps.
/// Thread-safe.</summary>
/// <param name="countMax">At this number, marks are thinned out evenly.</param>
public sealed class TimeMarks(int countMax = 32_768)
{
    private readonly Lock _lock = new();
    private List<TimeMark> _marks = [];
    private long _offset;

    /// <param name="firstNeeded">Marks of earlier entries are dropped.</param>
    /// <param name="stopwatch">The reading of a monotonic clock, to detect jumps of the wall clock.</param>
    public void Add(TimeMark mark, ulong firstNeeded, TimeSpan stopwatch)
    {
        lock (_lock)
        {
            // If the wall clock has jumped, it may have been wrong before, so the earlier marks are dropped.
            long offset = mark.Time - (long)stopwatch.TotalMilliseconds;
            if (Math.Abs(offset - _offset) > TimeMark.Tolerance)
                _marks.Clear();
            _offset = offset;

            // Times must increase strictly, because a reader resumes after the time of its last mark.
            if (_marks.Count > 0)
                mark = mark with { Time = Math.Max(mark.Time, _marks[^1].Time + 1) };
            mark.AddTo(_marks);
            if (_marks[0].Index < firstNeeded)
                _marks.RemoveAll(each => each.Index < firstNeeded);
            for (long spacing = 200; _marks.Count >= countMax; spacing *= 2)
                _marks = Thin(spacing) is var fewer && fewer.Count <= countMax / 2 ? fewer : _marks;
        }
    }

    /// <summary>The oldest marks after a time, for entries up to an index.</summary>
    public IReadOnlyList<TimeMark> After(long time, ulong lastIndex, int most)
    {
        lock (_lock)
        {
            int first = _marks.FindLastIndex(each => each.Time <= time) + 1;
            return [.. _marks.Skip(first).TakeWhile(each => each.Index <= lastIndex).Take(most)];
        }
    }

    /// <summary>All marks, as the feed sends them.</summary>
    public IEnumerable<LogMark> All() => After(long.MinValue, ulong.MaxValue, int.MaxValue).Select(ToMessage);

    internal static LogMark ToMessage(TimeMark mark) =>
        new() { Index = mark.Index, Revision = mark.Revision, UnixMilliseconds = mark.Time };

    // Drops marks that are closer than the spacing, but keeps the marks at both ends of a longer pause.
    private List<TimeMark> Thin(long spacing)
    {
        List<TimeMark> kept = [_marks[0]];
        for (int at = 1; at < _marks.Count; at++)
        {
            long time = _marks[at].Time;
            if (at == _marks.Count - 1 || time - kept[^1].Time >= spacing || _marks[at + 1].Time - time >= spacing)
                kept.Add(_marks[at]);
        }

        return kept;
    }
}
