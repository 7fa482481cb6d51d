namespace Kv.Files.Log;

/// <summary>Appends to a WAL in etcd's format. Records are buffered until <see cref="Sync"/> writes and syncs them
/// together. Not thread-safe. After a failed write or fsync all calls fail, because the contents of the disk are
/// unknown until the WAL is reopened.
/// <para>Between two fsyncs, the writer puts a checksum record first, then the entries, then the hard state. Readers
/// rely on this order to tell a torn write from corruption; see <see cref="TornTail"/>.</para></summary>
public sealed class LogWriter : IDisposable
{
    private const int BufferedBytesMax = 1024 * 1024;

    // Larger writes gain little from zeros ahead of them, and the disk would have to write twice as much.
    private const int SmallWriteBytesMax = 8 * 1024;
    private const int WritesAveraged = 16;

    private readonly OpenSegments _segments;
    private readonly RecordBuffer _records = new();
    private readonly LogMetadata _metadata;
    private readonly LogOptions _options;
    private LogState _state;
    private long _position;
    private long _syncedTo;
    private long _zeroedTo;
    private long _usualWriteBytes;
    private byte[]? _zeros;
    private bool _hasNewState;
    private bool _isAfterSync = true;
    private bool _isUsable = true;

    internal LogWriter(OpenSegments segments, LogMetadata metadata, LogOptions options)
    {
        _segments = segments;
        _metadata = metadata;
        _options = options;
    }

    /// <summary>The index of the last entry, or of the last snapshot if that is higher.</summary>
    public ulong LastIndex { get; private set; }

    /// <summary>The most recently appended term, vote and commit index.</summary>
    public LogState State => _state;

    /// <summary>Whether a new entry, term, vote or snapshot requires a <see cref="Sync"/>. A new commit index alone
    /// does not.</summary>
    public bool NeedsSync { get; private set; }

    /// <summary>The end of the records that are known to be on disk.</summary>
    public LogPosition SyncedEnd => new(_segments.Current.Path, _syncedTo);

    /// <summary>False after a failure that has left the contents of the disk unknown.</summary>
    public bool IsUsable => _isUsable;

    /// <summary>Creates the WAL of a new member atomically.</summary>
    public static LogWriter Create(IDisk disk, string directory, LogMetadata metadata, LogOptions options)
    {
        Invariant.Require(!LogReader.Exists(disk, directory));
        var segments = new OpenSegments(disk, directory, options.SegmentBytes);
        var writer = new LogWriter(segments, metadata, options);
        try
        {
            writer._records.AddChecksum();
            writer._records.AddMetadata(metadata);
            writer._records.AddSnapshot(default);
            LogCreation.Create(disk, directory, segments, writer._records.Written, options.SegmentBytes);
            writer._position = writer._syncedTo = writer._records.Count;
            writer._records.Clear();
            segments.TryReserve();
            return writer;
        }
        catch (IOException)
        {
            segments.Dispose();
            throw;
        }
    }

    /// <summary>Reads the WAL from a snapshot, erases any torn last write and opens it for appending. The returned
    /// contents are durable.</summary>
    public static LogContents Open(
        IDisk disk, string directory, LogSnapshot from, LogOptions options, out LogWriter writer)
    {
        IReadOnlyList<SegmentName> names = SegmentSet.From(disk, directory, from.Index);
        IReadOnlyList<IFile> files = SegmentSet.Open(disk, directory, names, FileAccessMode.ReadWrite);
        var segments = new OpenSegments(disk, directory, options.SegmentBytes);
        bool isOpen = false;
        try
        {
            for (int i = 0; i < files.Count; i++)
                segments.Add(names[i], files[i]);

            var collector = new LogCollector(from);
            LogEnd end = LogScan.ToEnd(disk, files, collector, options.SegmentBytes);
            LogTornTail? torn = end.TornBytes > 0 ? new LogTornTail(end.Place, end.TornBytes, Backup: null) : null;
            LogContents contents = collector.Finish(names[0].FirstIndex, end.Place, torn);
            string? backup = LogRecovery.RepairTail(disk, directory, files[^1], end, options.SegmentBytes);

            writer = new LogWriter(segments, contents.Metadata, options)
            {
                _state = contents.State,
                _position = end.Place.Offset,
                _syncedTo = end.Place.Offset,
                LastIndex = contents.LastIndex,
            };
            writer._records.Checksum = end.Checksum;
            segments.DropSpares();
            segments.TryReserve();
            isOpen = true;
            return contents with { TornTail = torn is null ? null : torn with { Backup = backup } };
        }
        finally
        {
            if (!isOpen)
                SegmentSet.Close(files);
        }
    }

    /// <summary>Appends an entry, which replaces any earlier entries at or after its index.</summary>
    public void AppendEntry(int type, ulong term, ulong index, ReadOnlySpan<byte> data)
    {
        Begin();
        Invariant.Require(index > 0 && index <= LastIndex + 1);
        _records.AddEntry(type, term, index, data);
        LastIndex = index;
        NeedsSync = true;
        if (_records.Count >= BufferedBytesMax)
            Flush();
    }

    /// <summary>Sets the hard state. The next <see cref="Sync"/> writes the latest one after the entries.</summary>
    public void AppendState(in LogState state)
    {
        RequireUsable();
        if (state == _state)
            return;
        NeedsSync |= state.Term != _state.Term || state.Vote != _state.Vote;
        _state = state;
        _hasNewState = true;
    }

    /// <summary>Appends a snapshot record, from which the WAL can later be read.</summary>
    public void AppendSnapshot(in LogSnapshot snapshot)
    {
        Invariant.Require(snapshot.Index == 0 || snapshot.ConfState is not null);
        if (NeedsSync)
            Sync(); // never put a snapshot between entries of one write; see SyncEvidence
        Begin();
        _records.AddSnapshot(snapshot);
        LastIndex = Math.Max(LastIndex, snapshot.Index);
        NeedsSync = true;
    }

    /// <summary>Writes the buffered records to the file without an fsync.</summary>
    public void Flush()
    {
        RequireUsable();
        _isUsable = false; // stays false if the write throws
        WriteGathered();
        _isUsable = true;
    }

    /// <summary>Makes all appended records durable. Starts a new segment if the current one is full.</summary>
    public void Sync()
    {
        RequireUsable();
        if (_hasNewState)
        {
            Begin();
            _records.AddState(_state);
            _hasNewState = false;
        }

        if (_isAfterSync)
            return; // nothing was appended since the last sync

        _isUsable = false; // stays false if a step below throws
        WriteGathered();
        ZeroAhead();
        SyncFile(_segments.Current);
        _isAfterSync = true;
        NeedsSync = false;
        if (_position >= _options.SegmentBytes)
            Cut();
        _isUsable = true;
    }

    /// <summary>Checks that a start would find the segments that this writer has not released.</summary>
    /// <exception cref="CorruptDataException">A segment is missing, or is another file now.</exception>
    public void RequireSegments() => _segments.RequireAll();

    /// <summary>Whether the directory still has any of the files that this writer has open.</summary>
    public bool OwnsDirectory() => _segments.OwnsDirectory();

    /// <summary>Atomically replaces the WAL with one segment, without reading the old ones. It keeps the term and the
    /// vote. If it fails and <see cref="IsUsable"/> still holds, the writer can go on.</summary>
    /// <param name="snapshot">The database file must contain its entry durably.</param>
    /// <param name="entries">All entries after the snapshot. Earlier ones may come first, for archivers.</param>
    public void Rewrite(in LogSnapshot snapshot, IReadOnlyList<LogEntry> entries)
    {
        RequireUsable();
        (ulong first, ulong last) =
            entries.Count > 0 ? (entries[0].Index, entries[^1].Index) : (snapshot.Index + 1, snapshot.Index);
        LogState state = _state with { Commit = Math.Max(_state.Commit, snapshot.Index) };
        Invariant.Require(first <= snapshot.Index + 1 && last >= state.Commit);
        SegmentName name = _segments.BeginRewrite(Math.Min(first, snapshot.Index));
        (long length, uint checksum) = WriteSpare(snapshot, entries, state);

        _isUsable = false; // stays false if it is unknown which of the two logs a start would read
        _segments.Adopt(name);
        _records.Clear();
        _records.Checksum = checksum;
        _position = _syncedTo = _zeroedTo = length;
        (_state, LastIndex) = (state, last);
        (_hasNewState, NeedsSync, _isAfterSync, _isUsable) = (false, false, true, true);
        _segments.SetOthersAside();
        _segments.TryReserve();
    }

    /// <summary>Releases the segments that a snapshot at <paramref name="index"/> has made unnecessary, so that they
    /// can be purged.</summary>
    public void ReleaseTo(ulong index) => _segments.Release(index);

    /// <summary>Deletes the oldest released segments until <paramref name="keep"/> segments remain. Returns the number
    /// deleted.</summary>
    /// <param name="hold">Keeps further segments.</param>
    public int Purge(int keep, HeldLog? hold = null)
    {
        RequireUsable();
        return _segments.Purge(keep, hold);
    }

    /// <summary>Syncs and closes the WAL. A final checksum record proves that everything was synced, so readers treat
    /// any later damage as corruption instead of a torn write.</summary>
    public void Close()
    {
        Sync();
        Begin();
        _isUsable = false;
        WriteGathered();
        SyncFile(_segments.Current);
        _segments.DropSpares();
        Dispose();
    }

    /// <summary>Closes the files. Unsynced records may be lost, as in a crash.</summary>
    public void Dispose()
    {
        _isUsable = false;
        _segments.Dispose();
    }

    private (long Length, uint Checksum) WriteSpare(
        in LogSnapshot snapshot, IReadOnlyList<LogEntry> entries, in LogState state)
    {
        var records = new RecordBuffer();
        long length = 0;
        try
        {
            IFile file = _segments.TakeSpare();
            records.AddChecksum();
            records.AddMetadata(_metadata);
            foreach (LogEntry entry in entries)
            {
                records.AddEntry(entry.Type, entry.Term, entry.Index, entry.Data.Span);
                if (records.Count < BufferedBytesMax)
                    continue;
                file.Write(length, records.Written);
                length += records.Count;
                records.Clear();
            }

            records.AddSnapshot(snapshot);
            records.AddState(state);
            records.AddChecksum(); // the file gets its name after the fsync, so no part of it can be a torn write
            file.Write(length, records.Written);
            SyncFile(file);
            return (length + records.Count, records.Checksum);
        }
        catch (IOException)
        {
            _segments.ForgetSpare();
            throw;
        }
    }

    private void Begin()
    {
        RequireUsable();
        if (!_isAfterSync)
            return;
        _records.AddChecksum();
        _isAfterSync = false;
    }

    private void WriteGathered()
    {
        if (_records.Count == 0)
            return;
        _options.Observer?.OnWriting();
        _segments.Current.Write(_position, _records.Written);
        _options.Observer?.OnWritten(_records.Count);
        _position += _records.Count;
        _records.Clear();
    }

    /// <summary>Preallocated blocks read as zeros, but the first write to each also changes the file's metadata, which
    /// doubles the cost of that fsync. Real zeros pay that once for many blocks.</summary>
    private void ZeroAhead()
    {
        _usualWriteBytes += (_position - _syncedTo - _usualWriteBytes) / WritesAveraged;
        _syncedTo = _position;
        int length = (int)Math.Min(_options.ZeroedAheadBytes, _options.SegmentBytes - _position);
        if (length <= 0 || _position <= _zeroedTo || _usualWriteBytes > SmallWriteBytesMax)
            return;
        _zeros ??= new byte[_options.ZeroedAheadBytes];
        _segments.Current.Write(_position, _zeros.AsSpan(0, length));
        _zeroedTo = _position + length;
    }

    /// <summary>Truncates the current segment and starts the next. The new segment gets its final name after its header
    /// is on disk.</summary>
    private void Cut()
    {
        _segments.Current.SetLength(_position); // optional: trailing zeros would be harmless

        _records.AddChecksum();
        _records.AddMetadata(_metadata);
        if (_state != default)
            _records.AddState(_state);
        IFile next = _segments.TakeSpare();
        next.Write(0, _records.Written);
        SyncFile(next);
        _segments.Adopt(new SegmentName(_segments.CurrentName.Sequence + 1, LastIndex + 1));
        _position = _syncedTo = _zeroedTo = _records.Count;
        _records.Clear();
        _segments.TryReserve();
    }

    private void SyncFile(IFile file)
    {
        _options.Observer?.OnSyncStarting();
        file.Sync();
        _options.Observer?.OnSynced();
    }

    private void RequireUsable()
    {
        if (!_isUsable)
        {
            throw new IOException(
                $"{_segments.Current.Path}: the WAL is closed, or an earlier write or sync failed");
        }
    }
}
