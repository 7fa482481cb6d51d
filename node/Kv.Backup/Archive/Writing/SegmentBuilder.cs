using System.Buffers;
using Kv.Replication;
using Kvoperator;

namespace Kv.Backup;

/// <summary>Collects the entries and marks of a timeline's next segment.</summary>
/// <param name="bytesMax">The size at which a segment is full. Its last batch may exceed that.</param>
internal sealed class SegmentBuilder(int bytesMax)
{
    private const int MarksMax = 4096;

    private readonly ArrayBufferWriter<byte> _entries = new();
    private readonly List<TimeMark> _marks = [];
    private Queue<LogMark> _remembered = [];
    private long _rememberedUntil;
    private long _skew;

    /// <summary>The end of the last stored segment.</summary>
    public LogEnd Stored { get; private set; } = null!;

    /// <summary>Where the timeline's log will end once the buffered entries and marks are stored.</summary>
    public LogEnd Collected { get; private set; } = null!;

    public bool IsFull => _entries.WrittenCount >= bytesMax || _marks.Count >= MarksMax;

    /// <summary>Whether storing the segment would make more data restorable, and not only a later time.</summary>
    public bool HasNews => Collected.Last > Stored.Last || Collected.Mark.Index > Stored.Mark.Index;

    /// <summary>Whether a switchover waits for this segment.</summary>
    public bool HasNewSeal => Collected.Source?.Seal is { } seal && seal != Stored.Source?.Seal;

    public bool IsEmpty => Collected == Stored;

    /// <summary>Discards the buffered entries and marks, and begins the segment that follows
    /// <paramref name="end"/>.</summary>
    public void StartAfter(LogEnd end)
    {
        Stored = Collected = end;
        _entries.ResetWrittenCount();
        _marks.Clear();
        _marks.Add(end.Mark);
        _skew = 0;
    }

    /// <summary>Merges the marks of several members. They replace the marks that batches carry for the same period. If
    /// the members disagree about a time, the highest applied index wins.</summary>
    public void Remember(IEnumerable<LogMark> marks)
    {
        (_remembered, _rememberedUntil, ulong index) = ([], 0, 0);
        marks = marks.OrderBy(each => (each.UnixMilliseconds, each.Index));
        foreach (LogMark mark in marks.Where(each => each.Index >= index))
        {
            _remembered.Enqueue(mark);
            (index, _rememberedUntil) = (mark.Index, mark.UnixMilliseconds);
        }
    }

    /// <param name="now">The leader's current time in Unix milliseconds. Later marks are clamped to it.</param>
    /// <param name="skew">See <see cref="SegmentHeader.Skew"/>.</param>
    /// <returns>False if the batch has an entry from --force-new-cluster. Only the entries before it are
    /// added.</returns>
    public bool Add(LogBatch batch, long now, long skew)
    {
        (_, _, ulong last, ulong term, LogAnchor anchor, _) = Collected;
        (ulong anchorIndex, ulong anchorTerm, ulong anchorRequest) = anchor;
        var entry = new PackedEntries(batch.Entries.Span);
        bool isForced = false;
        while (entry.MoveNext() && !(isForced = EntryIdentity.IsForced(entry)))
        {
            (last, term) = (last + 1, entry.Term);
            if (EntryIdentity.RequestOf(entry) is not 0 and var request)
                (anchorIndex, anchorTerm, anchorRequest) = (last, term, request);
        }

        _entries.Write(batch.Entries.Span[..entry.Start]);
        while (_remembered.TryPeek(out LogMark? next) && next.Index <= last)
            AddMark(_remembered.Dequeue(), now);
        foreach (LogMark mark in batch.Marks)
        {
            if (_remembered.Count == 0 && mark.UnixMilliseconds > _rememberedUntil && mark.Index <= last)
                AddMark(mark, now);
        }

        _skew = ClockCheck.Worse(_skew, skew);
        anchor = new LogAnchor(anchorIndex, anchorTerm, anchorRequest);
        Collected = Collected with { Last = last, Term = term, Anchor = anchor, Mark = _marks[^1] };
        if (!isForced)
            Collected = Collected with { Source = FactsOf(batch) };
        return !isForced;
    }

    /// <summary>Writes the segment to a stream and rewinds it.</summary>
    /// <returns>The end of the log once the segment is stored.</returns>
    /// <param name="watched">The time since the last segment was written.</param>
    public async Task<LogEnd> WriteAsync(
        MemoryStream file, string timeline, ArchiverOptions options, TimeSpan watched)
    {
        var header = new SegmentHeader(
            SealedFile.Version,
            timeline,
            Stored.Segment + 1,
            Stored.Sha256,
            Stored.Last + 1,
            Collected.Last,
            Collected.Term,
            Collected.Anchor,
            IsEncoded: options.Encoder is not null && _entries.WrittenCount > 0,
            _entries.WrittenCount,
            _marks)
        {
            Watched = Stored.Watched + (long)watched.TotalMilliseconds,
            Skew = _skew,
            Source = Collected.Source is { } source
                ? source with
                {
                    IntervalSeconds = (int)options.Interval.TotalSeconds,
                    Authorities = options.Authorities(),
                }
                : null,
            Recipients = options.Recipients is "" ? null : options.Recipients,
            Change = Stored.Recipients is { } before && before != options.Recipients
                ? new RecipientChange(Stored.Last, before)
                : Stored.Change,
        };
        SealedFile.Begin(file, header);
        if (header.IsEncoded)
        {
            await using Stream encoded = options.Encoder!(file);
            await encoded.WriteAsync(_entries.WrittenMemory);
        }
        else
        {
            await file.WriteAsync(_entries.WrittenMemory);
        }

        return LogEnd.Of(header, SealedFile.End(file));
    }

    // The hash and the seal count only once all that the member has applied is known to belong to this timeline.
    private SourceFacts? FactsOf(LogBatch batch)
    {
        if (batch.Facts is not { } facts)
            return null;
        SourceFacts known = (Collected.Source ?? new SourceFacts("", null, null)) with { Release = facts.Release };

        // The member may have shrunk because of entries that are not collected yet.
        if (Collected.Last >= batch.Applied || facts.DbSize > known.Size.DbBytes)
            known = known with { Size = new SourceSize(facts.DbSize, facts.QuotaBytes) };
        return Collected.Last < batch.Applied || facts.HashRevision == 0 ? known : known with
        {
            Hash = new(facts.Hash, facts.CompactRevision, facts.HashRevision),
            Seal = facts.Seal is "" ? null : facts.Seal,
        };
    }

    private void AddMark(LogMark mark, long now)
    {
        TimeMark before = _marks[^1];
        long time = Math.Max(before.Time, Math.Min(mark.UnixMilliseconds, now));
        if (mark.Index > before.Index || (mark.Index == before.Index && time > before.Time))
            new TimeMark(mark.Index, mark.Revision, time).AddTo(_marks);
    }
}
