namespace Kv.Files.Log;

/// <summary>Receives an entry. The data is valid only during the call.</summary>
/// <returns>False to pause after this entry.</returns>
public delegate bool EntryVisitor(int type, ulong term, ReadOnlySpan<byte> data);

/// <summary>Reads the committed entries of a WAL in order, while its member writes and purges it. No file stays open
/// between two reads. Not thread-safe.
/// <para>The WAL also holds entries that were overwritten later. An entry with the term of the last applied one is
/// final. For an entry of another term, the WAL is searched for the term that its index ends up with.
/// </para></summary>
/// <param name="first">The first entry to read.</param>
public sealed class LogTail(IDisk disk, string directory, ulong first)
{
    private readonly byte[] _buffer = new byte[32 * 1024];
    private Place? _place;
    private FinalTerms? _terms;

    private delegate bool RecordVisitor(in Frame frame);

    /// <summary>The index of the next entry to read.</summary>
    public ulong Next { get; private set; } = first;

    /// <summary>Passes on entries up to the last applied one.</summary>
    /// <returns>False if the WAL does not have the next entry: it is purged or damaged, or it arrived inside a
    /// snapshot.</returns>
    public bool TryRead(ulong applied, ulong appliedTerm, EntryVisitor visitor)
    {
        try
        {
            bool isPaused = false;
            while (!isPaused && Next <= applied)
            {
                _place ??= Seek();
                if (_place is null)
                    return false;
                if (ReadRun(_place.Value, applied, appliedTerm, visitor, out isPaused))
                    continue;

                // A rewritten WAL does not continue the old segments, but repeats their last entries.
                if (Seek() is not { } later || later.Segment.Sequence <= _place.Value.Segment.Sequence)
                    return false;
                (_place, _terms) = (later, null);
            }

            return true;
        }
        catch (FileNotFoundException)
        {
            return false;
        }
    }

    // Reads until the visitor pauses, or until the terms have to be looked up.
    private bool ReadRun(Place place, ulong applied, ulong appliedTerm, EntryVisitor visitor, out bool isPaused)
    {
        (bool needsTerms, bool goesOn) = (false, true);
        bool hasStopped = Walk(ref place, (in frame) =>
        {
            if (frame.Type != RecordType.Entry
                || !RecordContent.TryReadEntry(frame.Content, out LogEntry entry, out ReadOnlySpan<byte> data)
                || entry.Index != Next)
            {
                return true;
            }

            needsTerms = entry.Term != appliedTerm && !(Next <= _terms?.Searched);
            if (needsTerms || (entry.Term != appliedTerm && entry.Term != _terms!.Of(Next)))
                return !needsTerms;
            Next++;
            goesOn = visitor(entry.Type, entry.Term, data);
            return goesOn && Next <= applied;
        });
        isPaused = !goesOn;
        _place = needsTerms ? new Place(place.Segment, place.RecordOffset, place.RecordChecksum) : place;
        if (needsTerms)
            _terms = FindTerms(_place.Value, applied, appliedTerm);
        return hasStopped;
    }

    private FinalTerms FindTerms(Place from, ulong applied, ulong appliedTerm)
    {
        var terms = new FinalTerms(Next, applied, appliedTerm);
        Walk(ref from, terms.Add);
        terms.Finish();
        return terms;
    }

    // A segment's name has the index that followed the log's end when the segment was created. The final entries from
    // that index on are therefore in that segment or a later one.
    private Place? Seek() => ListSegments().Where(name => name.FirstIndex <= Next)
        .Select(name => (Place?)new Place(name)).LastOrDefault();

    /// <returns>True if the visitor ended the walk, and false if the WAL did.</returns>
    private bool Walk(ref Place place, RecordVisitor visitor)
    {
        while (!WalkSegment(ref place, visitor))
        {
            ulong sequence = place.Segment.Sequence + 1;
            if (ListSegments().Where(name => name.Sequence == sequence).ToArray() is not [var next])
                return false;
            place = new Place(next, Checksum: place.Checksum) { IsContinued = true };
        }

        return true;
    }

    private bool WalkSegment(ref Place place, RecordVisitor visitor)
    {
        using IFile? file = TryOpen(place.Segment) ?? TryOpen(place.Segment with { IsAside = true });
        if (file is null)
            return false;
        var reader = new SegmentReader(file, place.Offset, _buffer);
        while (reader.Read(out Frame frame) == SegmentItem.Record)
        {
            // A segment begins with the checksum of the previous one, so nothing after a damaged record is read.
            bool isSeed = reader.Offset == 0 && !place.IsContinued;
            if (!isSeed && Crc32C.Append(place.Checksum, frame.Content) != frame.Checksum)
                return false;
            place = new Place(place.Segment, reader.End, frame.Checksum, reader.Offset, place.Checksum);
            if (!visitor(frame))
                return true;
        }

        return false;
    }

    private IReadOnlyList<SegmentName> ListSegments() => SegmentName.In(disk, directory, withAside: true);

    private IFile? TryOpen(SegmentName name)
    {
        try
        {
            return disk.Open(Path.Combine(directory, name.ToString()), FileAccessMode.Read);
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }

    /// <summary>A position after a record, and the position before it.</summary>
    private readonly record struct Place(
        SegmentName Segment, long Offset = 0, uint Checksum = 0, long RecordOffset = 0, uint RecordChecksum = 0)
    {
        public bool IsContinued { get; init; }
    }
}
