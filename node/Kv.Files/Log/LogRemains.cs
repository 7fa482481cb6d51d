namespace Kv.Files.Log;

/// <summary>Reads a damaged WAL as runs of records whose checksums continue each other. An entry replaces all later
/// ones, and a hard state all earlier ones. So nothing is lost if the last run has the database's last entry and a hard
/// state, and only zeros follow it.</summary>
public sealed class LogRemains
{
    private const int MetadataOffsetMax = 16;
    private const int BlockBytes = 4096;

    private readonly (ulong Index, ulong Term) _applied;
    private readonly List<LogEntry> _entries = [];
    private uint? _checksum;

    // Whether the current run has these.
    private bool _hasApplied;
    private bool _hasState;

    internal LogRemains(ulong index, ulong term) => _applied = (index, term);

    /// <summary>Null if no segment's head can be read.</summary>
    public LogMetadata? Identity { get; private set; }

    /// <summary>Whether the segments belong to different members, which no disk causes.</summary>
    public bool IsForeign { get; private set; }

    /// <summary>The last hard state that can be read.</summary>
    public LogState State { get; private set; }

    /// <summary>The entries that follow the database's last one without a gap.</summary>
    public IReadOnlyList<LogEntry> Entries => _entries;

    /// <summary>The last snapshot record that the database covers.</summary>
    public LogSnapshot Snapshot { get; private set; }

    public bool HasReadErrors { get; private set; }

    /// <summary>Whether the last segment has data, but is shorter than it was made.</summary>
    public bool IsCut { get; private set; }

    public bool IsWhole => _hasApplied && _hasState && State.Commit <= LastIndex;

    private ulong LastIndex => _applied.Index + (ulong)_entries.Count;

    internal void Add(IFile segment, bool mayBeCut)
    {
        byte[] bytes = Read(segment, out List<int> unreadable);
        int dataEnd = bytes.AsSpan().LastIndexOfAnyExcept((byte)0) + 1;
        HasReadErrors |= unreadable.Count > 0;
        IsCut = mayBeCut && dataEnd > 0;
        int at = 0;
        do
        {
            bool isFrame = TornTail.TryParseAt(bytes, at, out Frame frame, out int end);
            bool continues = isFrame && _checksum is { } sum && Crc32C.Append(sum, frame.Content) == frame.Checksum;
            if (!continues || (frame.Type == RecordType.Metadata && at > MetadataOffsetMax) || !TryAdd(frame))
                (_hasApplied, _hasState) = (false, false);
            _checksum = isFrame ? frame.Checksum : null;
            at = isFrame ? end : at + Frame.Alignment;
        }
        while (at < dataEnd);

        // Only zeros that were really read show that the records end here.
        bool lacksZeros = mayBeCut && segment.Length - at < Frame.HeaderBytes;
        if (lacksZeros || unreadable.Exists(block => block + BlockBytes > at && block < at + BlockBytes))
            (_hasApplied, _hasState) = (false, false);
    }

    // Returns the segment up to its last data, with zeros for the blocks that cannot be read.
    private static byte[] Read(IFile segment, out List<int> unreadable)
    {
        (unreadable, int used) = ([], 0);
        byte[] block = new byte[BlockBytes];
        for (int at = 0; at < segment.Length; at += BlockBytes)
        {
            if (TryRead(segment, at, block) is not { } count)
                unreadable.Add(at);
            else if (block.AsSpan(0, count).ContainsAnyExcept((byte)0))
                used = at + BlockBytes;
        }

        byte[] bytes = new byte[Math.Min(used + BlockBytes, segment.Length)]; // a record may end in zeros
        for (int at = 0; at < bytes.Length; at += BlockBytes)
        {
            if (TryRead(segment, at, bytes.AsSpan(at, Math.Min(BlockBytes, bytes.Length - at))) is null)
                unreadable.Add(at);
        }

        return bytes;
    }

    private static int? TryRead(IFile segment, int offset, Span<byte> block)
    {
        try
        {
            return segment.Read(offset, block);
        }
        catch (IOException fault) when (LinuxCalls.IsBadSector(fault))
        {
            return null;
        }
    }

    private bool TryAdd(in Frame frame)
    {
        switch (frame.Type)
        {
            case RecordType.Metadata when RecordContent.TryReadMetadata(frame.Content, out LogMetadata identity):
                IsForeign |= (Identity ??= identity) != identity;
                return true;
            case RecordType.State when RecordContent.TryReadState(frame.Content, out LogState state):
                (State, _hasState) = (state, true);
                return true;
            case RecordType.Entry when RecordContent.TryReadEntry(frame.Content, out LogEntry entry, out var data):
                return TryAdd(entry, data);
            case RecordType.Snapshot when RecordContent.TryReadSnapshot(frame.Content, out LogSnapshot snapshot):
                Snapshot = snapshot.Index <= _applied.Index ? snapshot : Snapshot;
                return snapshot.Index <= _applied.Index;
            default:
                return frame.Type == RecordType.Checksum;
        }
    }

    private bool TryAdd(in LogEntry entry, ReadOnlySpan<byte> data)
    {
        if (entry.Index <= _applied.Index)
        {
            _entries.Clear();
            _hasApplied = (entry.Index, entry.Term) == _applied;
            return true;
        }

        if (entry.Index > LastIndex + 1 || entry.Term < _applied.Term)
            return false;

        // A lost record may have replaced the predecessor. Entries of one term always belong together.
        int kept = (int)(entry.Index - _applied.Index - 1);
        if (!_hasApplied && kept > 0 && _entries[kept - 1].Term != entry.Term)
            return false;
        _entries.RemoveRange(kept, _entries.Count - kept);
        _entries.Add(entry with { Data = data.ToArray() });
        return true;
    }
}
