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

    private LogWriter(OpenSegments segments, LogMetadata metadata, LogOptions options)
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
            writer._position = writer._records.Count;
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

    /// <summary>Reads the WAL from a snapshot, truncates any torn last write and opens it for appending. The returned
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
            LogEnd end = new LogScan(files, collector).Run();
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
