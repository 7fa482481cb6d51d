namespace Kv.Files.Log;

/// <summary>Replays WAL records in order to compute the final log. An entry replaces any earlier entries at or after
/// its index.</summary>
/// <param name="from">The snapshot after which to collect entries; null to collect none.</param>
internal sealed class LogCollector(LogSnapshot? from)
{
    private readonly List<LogEntry> _entries = [];
    private readonly List<LogSnapshot> _snapshots = [];
    private readonly EntryArena _arena = new();

    // A snapshot beyond the last entry. It came from the leader, so the entries that it covers are not in the WAL.
    private LogSnapshot _jump;
    private bool _hasFrom;

    // The term of the log's own entry at the snapshot's index; 0 if it has none. If the snapshot has another term, it
    // came from the leader and replaced the whole log, including the entries after its index.
    private ulong _termAtFrom;
    private bool _isTailReplaced;

    public LogMetadata? Metadata { get; private set; }

    public LogState State { get; private set; }

    /// <summary>The index of the last entry, or of the last snapshot if that is higher.</summary>
    public ulong LastIndex { get; private set; } = from?.Index ?? 0;

    public void Add(in Frame frame, LogPosition place)
    {
        bool isRight = frame.Type switch
        {
            RecordType.Metadata => TryAddMetadata(frame.Content, place),
            RecordType.Entry => TryAddEntry(frame.Content, place),
            RecordType.State => TryAddState(frame.Content),
            RecordType.Snapshot => TryAddSnapshot(frame.Content, place),
            RecordType.Checksum => frame.Content.IsEmpty,
            _ => throw new CorruptDataException(
                DamagedPart.Segment,
                place.ToString(),
                $"the record has unknown type {(int)frame.Type}; a newer version may have written it"),
        };
        if (!isRight)
            CorruptDataException.Throw(DamagedPart.Segment, place.ToString(), $"cannot parse this {frame.Type} record");
    }

    /// <summary>Returns the contents, including the collected entries. <paramref name="place"/> is the end of the WAL.
    /// </summary>
    public LogContents Finish(ulong firstIndex, LogPosition place, LogTornTail? tornTail)
    {
        LogSnapshot snapshot = from!.Value;
        if (_isTailReplaced)
            _entries.Clear();
        if (_isTailReplaced && _jump.Index == 0)
            LastIndex = snapshot.Index;
        CheckCompleteness(snapshot, place);
        return new LogContents(Metadata!.Value, State, snapshot, _entries, Committed(), firstIndex, tornTail);
    }

    /// <summary>Returns a summary without entries.</summary>
    public LogSummary Summarize(ulong firstIndex) =>
        new(Metadata!.Value, State, Committed(), firstIndex, LastIndex);

    private List<LogSnapshot> Committed() => [.. _snapshots.Where(snapshot => snapshot.Index <= State.Commit)];

    private void CheckCompleteness(LogSnapshot snapshot, LogPosition place)
    {
        if (!_hasFrom)
        {
            CorruptDataException.Throw(
                DamagedPart.Segment,
                place.ToString(),
                $"cannot read the WAL from index {snapshot.Index}: it has no record of the snapshot at that index");
        }

        if (_jump.Index > State.Commit)
        {
            // That snapshot never took effect.
            LastIndex = _entries.Count > 0 ? _entries[^1].Index : snapshot.Index;
        }
        else if (_jump.Index > 0)
        {
            CorruptDataException.Throw(
                DamagedPart.Segment,
                place.ToString(),
                $"cannot read the WAL from index {snapshot.Index}: this member received the entries "
                + $"before {_jump.Index} as a snapshot, so the WAL is readable only from there");
        }

        if (LastIndex < State.Commit)
        {
            CorruptDataException.Throw(
                DamagedPart.Segment,
                place.ToString(),
                $"the WAL ends at entry {LastIndex}, but records that entries up to {State.Commit} are committed",
                Remedy.ReplaceMember);
        }
    }

    private bool TryAddMetadata(ReadOnlySpan<byte> content, LogPosition place)
    {
        if (!RecordContent.TryReadMetadata(content, out LogMetadata metadata))
            return false;
        if (Metadata is LogMetadata before && before != metadata)
        {
            CorruptDataException.Throw(
                DamagedPart.Segment,
                place.ToString(),
                $"this segment belongs to member {metadata.NodeId:x} of cluster {metadata.ClusterId:x}, but earlier "
                + $"segments belong to member {before.NodeId:x} of cluster {before.ClusterId:x}; the directory mixes "
                + "WAL files of different members");
        }

        Metadata = metadata;
        return true;
    }

    private bool TryAddEntry(ReadOnlySpan<byte> content, LogPosition place)
    {
        if (!RecordContent.TryReadEntry(content, out LogEntry entry, out ReadOnlySpan<byte> data))
            return false;
        if (from is not LogSnapshot snapshot)
        {
            LastIndex = entry.Index;
            return true;
        }

        _isTailReplaced &= entry.Index > snapshot.Index + 1;
        if (entry.Index <= snapshot.Index)
        {
            // The snapshot covers this entry, but it still overwrites all later ones. If they came back, the log would
            // end in an old term, and this member would vote for a candidate that lacks committed entries.
            _termAtFrom = entry.Index == snapshot.Index ? entry.Term : 0;
            _entries.Clear();
            ForgetJump(snapshot);
            return true;
        }

        if (entry.Index <= _jump.Index)
            ForgetJump(snapshot);
        if (entry.Index > LastIndex + 1)
        {
            CorruptDataException.Throw(
                DamagedPart.Segment,
                place.ToString(),
                $"entries {LastIndex + 1} to {entry.Index - 1} are missing before this record",
                Remedy.ReplaceMember);
        }

        LastIndex = entry.Index;
        if (_jump.Index > 0)
            return true;

        int kept = (int)(entry.Index - snapshot.Index - 1);
        _entries.RemoveRange(kept, _entries.Count - kept);
        _entries.Add(entry with { Data = _arena.Copy(data) });
        return true;
    }

    // Discards a snapshot record that is followed by an entry that it covers. This happens only if the node crashed
    // before it wrote the hard state that commits the snapshot, and then continued from its old log.
    private void ForgetJump(LogSnapshot snapshot)
    {
        _jump = default;
        LastIndex = _entries.Count > 0 ? _entries[^1].Index : snapshot.Index;
    }

    private bool TryAddState(ReadOnlySpan<byte> content)
    {
        if (!RecordContent.TryReadState(content, out LogState state))
            return false;
        State = state;
        return true;
    }

    private bool TryAddSnapshot(ReadOnlySpan<byte> content, LogPosition place)
    {
        if (!RecordContent.TryReadSnapshot(content, out LogSnapshot snapshot))
            return false;
        _snapshots.Add(snapshot);
        if (from is LogSnapshot requested && requested.Index == snapshot.Index)
        {
            if (requested.Term != snapshot.Term)
            {
                CorruptDataException.Throw(
                    DamagedPart.Segment,
                    place.ToString(),
                    $"the snapshot at index {snapshot.Index} has term {snapshot.Term} in the WAL, "
                    + $"expected term {requested.Term}");
            }

            _hasFrom = true;
            _isTailReplaced = _termAtFrom != 0 && _termAtFrom != requested.Term;
        }

        if (snapshot.Index > LastIndex)
        {
            _jump = snapshot;
            LastIndex = snapshot.Index;
        }

        return true;
    }
}
