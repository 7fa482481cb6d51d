namespace Kv.Files.Log;

/// <summary>One pass that reads a WAL back from the disk, past the page cache, while its member writes and purges it.
/// No file stays open between two steps. Not thread-safe.</summary>
public sealed class LogScrub
{
    private const int StepBytes = 256 * 1024;
    private const int TailBytes = 4096;
    private const int ReadsMax = 3;

    private readonly byte[] _buffer = new byte[64 * 1024];
    private readonly LogCollector _records = new(from: null);
    private readonly IDisk _disk;
    private readonly string _directory;
    private readonly Queue<SegmentName> _segments;
    private readonly long _lastEnd;
    private long _offset;
    private uint? _checksum;

    /// <param name="end">The end of the synced records, at which the pass ends.</param>
    /// <exception cref="CorruptDataException">The segment that is being written is missing.</exception>
    public LogScrub(IDisk disk, LogPosition end)
    {
        _disk = disk;
        _directory = Path.GetDirectoryName(end.File)!;
        _lastEnd = end.Offset;
        IReadOnlyList<SegmentName> all = disk.DirectoryExists(_directory) ? SegmentName.In(disk, _directory) : [];
        int Order(SegmentName name) => string.CompareOrdinal(name.ToString(), Path.GetFileName(end.File));
        if (all.All(name => Order(name) < 0))
            CorruptDataException.Throw(DamagedPart.Segment, end.File, "the segment has been deleted or moved");
        _segments = new Queue<SegmentName>(all.Where(name => Order(name) <= 0));
        SegmentCount = _segments.Count;
    }

    public int SegmentCount { get; }

    public bool IsComplete => _segments.Count == 0;

    /// <summary>Whether anything but zeros follows the end. That is damage unless the WAL has grown meanwhile.
    /// </summary>
    public bool HasDataAfterEnd { get; private set; }

    /// <inheritdoc cref="IFile.HasOnlyCachedReads"/>
    public bool HasOnlyCachedReads { get; private set; }

    /// <returns>The number of bytes checked.</returns>
    /// <exception cref="CorruptDataException">A record is damaged.</exception>
    public long Step()
    {
        for (int reads = 1; ; reads++)
        {
            try
            {
                return ReadStep();
            }
            catch (CorruptDataException) when (reads < ReadsMax)
            {
                // Only a result that repeats says something about the file.
            }
        }
    }

    private long ReadStep()
    {
        string path = Path.Combine(_directory, _segments.Peek().ToString());
        try
        {
            using IFile file = _disk.Open(path, FileAccessMode.Read);
            long bytes = Check(file);
            HasOnlyCachedReads |= file.HasOnlyCachedReads;
            return bytes;
        }
        catch (Exception fault) when (fault is IOException or CorruptDataException && !_disk.FileExists(path))
        {
            _checksum = null; // the segment was purged
            EndSegment();
            return 0;
        }
        catch (IOException fault) when (LinuxCalls.IsBadSector(fault))
        {
            throw new CorruptDataException(
                DamagedPart.Segment, new LogPosition(path, _offset).ToString(), fault.Message);
        }
    }

    private long Check(IFile file)
    {
        bool isLast = _segments.Count == 1;
        long start = _offset;
        var reader = new SegmentReader(file, start, _buffer, uncachedEnd: isLast ? _lastEnd : long.MaxValue);
        while (_offset - start < StepBytes)
        {
            SegmentItem item = reader.Read(out Frame frame);
            bool isEnd = isLast
                ? _offset == _lastEnd
                : _offset > 0 && item is SegmentItem.EndOfFile or SegmentItem.Zero;
            if (isEnd)
            {
                Span<byte> tail = _buffer.AsSpan(0, TailBytes);
                HasDataAfterEnd = isLast && tail[..file.ReadUncached(_offset, tail)].ContainsAnyExcept((byte)0);
                EndSegment();
                break;
            }

            if (item != SegmentItem.Record || !(_offset > 0 ? Continues(frame) : frame.Type == RecordType.Checksum))
            {
                CorruptDataException.Throw(
                    DamagedPart.Segment, new LogPosition(file.Path, _offset).ToString(), "the record is damaged");
            }

            // A segment begins with the previous segment's last checksum, so a mismatch reveals that its end was lost.
            if (_offset == 0 && _checksum is { } before && before != frame.Checksum)
            {
                CorruptDataException.Throw(
                    DamagedPart.Segment, file.Path, "the segment does not continue the previous one");
            }

            _records.Add(frame, new LogPosition(file.Path, _offset)); // the checksum does not cover the type
            (_offset, _checksum) = (reader.End, frame.Checksum);
        }

        return reader.End - start;
    }

    private void EndSegment()
    {
        ulong next = _segments.Dequeue().Sequence + 1;
        _offset = 0;
        if (_segments.TryPeek(out SegmentName name) && name.Sequence != next)
            _checksum = null;
    }

    private bool Continues(in Frame frame) => Crc32C.Append(_checksum!.Value, frame.Content) == frame.Checksum;
}
