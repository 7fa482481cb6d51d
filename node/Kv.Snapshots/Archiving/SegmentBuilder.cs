using System.Buffers;
using Kv.Replication;
using Kvoperator;

namespace Kv.Snapshots;

/// <summary>Collects the entries and marks of a timeline's next segment.</summary>
/// <param name="bytesMax">The size at which a segment is full. Its last batch may exceed that.</param>
internal sealed class SegmentBuilder(int bytesMax)
{
    private const int MarksMax = 4096;

    private readonly ArrayBufferWriter<byte> _entries = new();
    private readonly List<TimeMark> _marks = [];

    /// <summary>The end of the last stored segment.</summary>
    public LogEnd Stored { get; private set; } = null!;

    /// <summary>The end of what was collected.</summary>
    public LogEnd Collected { get; private set; } = null!;

    public bool IsFull => _entries.WrittenCount >= bytesMax || _marks.Count >= MarksMax;

    /// <summary>Whether storing the segment would make more data restorable, and not only a later time.</summary>
    public bool HasNews => Collected.Last > Stored.Last || Collected.Mark.Index > Stored.Mark.Index;

    public bool IsEmpty => Collected == Stored;

    /// <summary>Drops what was collected.</summary>
    public void StartAfter(LogEnd end)
    {
        Stored = Collected = end;
        _entries.ResetWrittenCount();
        _marks.Clear();
        _marks.Add(end.Mark);
    }

    /// <param name="now">No mark gets a later time, so that a member's wrong clock cannot stop the archive's.</param>
    /// <returns>False if the batch has a forced entry. Only what precedes it is added.</returns>
    public bool Add(LogBatch batch, long now)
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
        foreach (LogMark mark in batch.Marks)
        {
            TimeMark before = _marks[^1];
            long time = Math.Max(before.Time, Math.Min(mark.UnixMilliseconds, now));
            if (mark.Index <= last && (mark.Index > before.Index || (mark.Index == before.Index && time > before.Time)))
                new TimeMark(mark.Index, mark.Revision, time).AddTo(_marks);
        }

        anchor = new LogAnchor(anchorIndex, anchorTerm, anchorRequest);
        Collected = Collected with { Last = last, Term = term, Anchor = anchor, Mark = _marks[^1] };
        return !isForced;
    }

    /// <summary>Writes the segment to a stream and rewinds it.</summary>
    /// <returns>The end of the log once the segment is stored.</returns>
    public async Task<LogEnd> WriteAsync(MemoryStream file, string timeline, Func<Stream, Stream>? encoder)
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
            IsEncoded: encoder is not null && _entries.WrittenCount > 0,
            _entries.WrittenCount,
            _marks);
        SealedFile.Begin(file, header);
        if (header.IsEncoded)
        {
            await using Stream encoded = encoder!(file);
            await encoded.WriteAsync(_entries.WrittenMemory);
        }
        else
        {
            await file.WriteAsync(_entries.WrittenMemory);
        }

        return LogEnd.Of(header, SealedFile.End(file));
    }
}
