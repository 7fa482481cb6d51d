namespace Kv.Files.Scan;

/// <summary>Append-only storage for the records of a <see cref="PageScan"/>. Records stay in memory up to a limit, and
/// the rest go to an unlinked file.</summary>
/// <param name="path">The file's name while it is created.</param>
public sealed class ScanLog(IDisk disk, string path, long memoryBytesMax) : IDisposable
{
    private const int ChunkBytes = 256 << 10;

    // Unwritten pages count towards a container's memory limit, and cannot be reclaimed.
    private const long UnsyncedBytesMax = 8 << 20;

    private readonly List<(byte[]? Bytes, long Offset)> _full = [];
    private byte[] _current = new byte[ChunkBytes];
    private int _filled;
    private long _inMemory;
    private long _inFile;
    private IFile? _file;

    public void Dispose() => _file?.Dispose();

    public ScanRecord Append(ReadOnlySpan<byte> record)
    {
        if (_filled + record.Length > _current.Length)
            StartChunk(record.Length);
        record.CopyTo(_current.AsSpan(_filled));
        _filled += record.Length;
        return new ScanRecord(_full.Count, _filled - record.Length, record.Length);
    }

    /// <param name="buffer">Receives a record from the file, if it is large enough.</param>
    public ReadOnlyMemory<byte> Read(ScanRecord record, byte[]? buffer = null)
    {
        (byte[]? bytes, long offset) = record.Chunk == _full.Count ? (_current, 0) : _full[record.Chunk];
        if (bytes is not null)
            return bytes.AsMemory(record.Start, record.Length);
        Memory<byte> read =
            buffer?.Length >= record.Length ? buffer.AsMemory(0, record.Length) : new byte[record.Length];
        return _file!.Read(offset + record.Start, read.Span) == read.Length
            ? read
            : throw new IOException($"the scratch file {path} is truncated");
    }

    private void StartChunk(int bytesMin)
    {
        bool staysInMemory = _inMemory + _current.Length <= memoryBytesMax;
        if (staysInMemory)
        {
            _full.Add((_current, 0));
            _inMemory += _current.Length;
        }
        else
        {
            (_file ??= CreateFile()).Write(_inFile, _current.AsSpan(0, _filled));
            _full.Add((null, _inFile));
            if (_inFile / UnsyncedBytesMax != (_inFile + _filled) / UnsyncedBytesMax)
                _file.Sync();
            _inFile += _filled;
        }

        if (staysInMemory || _current.Length < bytesMin)
            _current = new byte[Math.Max(ChunkBytes, bytesMin)];
        _filled = 0;
    }

    private IFile CreateFile()
    {
        IFile file = disk.Open(path, FileAccessMode.Create);
        disk.DeleteFile(path);
        return file;
    }
}

/// <summary>The position of a record in a <see cref="ScanLog"/>.</summary>
public readonly record struct ScanRecord(int Chunk, int Start, int Length);
