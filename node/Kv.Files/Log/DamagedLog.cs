namespace Kv.Files.Log;

/// <summary>A WAL that does not open. It stays locked and unchanged until it is replaced.</summary>
public sealed class DamagedLog : IDisposable
{
    private readonly IDisk _disk;
    private readonly string _directory;
    private readonly OpenSegments _segments;
    private readonly List<IFile> _files = [];
    private readonly LogOptions _options;

    /// <exception cref="IOException">Another process uses the WAL.</exception>
    public DamagedLog(IDisk disk, string directory, LogOptions options)
    {
        (_disk, _directory) = (disk, directory);
        (_segments, _options) = (new OpenSegments(disk, directory, options.SegmentBytes), options);
        try
        {
            foreach (SegmentName name in disk.DirectoryExists(directory) ? SegmentName.In(disk, directory) : [])
            {
                if (name.Sequence == ulong.MaxValue)
                {
                    CorruptDataException.Throw(
                        DamagedPart.Log, directory, "'kv-node data detach' has not finished; run it again");
                }

                _files.Add(disk.Open(Path.Combine(directory, name.ToString()), FileAccessMode.ReadWrite));
                _segments.Add(name, _files[^1]);
            }
        }
        catch (Exception fault) when (fault is IOException or CorruptDataException)
        {
            _segments.Dispose();
            throw;
        }
    }

    /// <summary>Reads what is left of the entries after the database's last one, which has this index and term.
    /// </summary>
    public LogRemains Read(ulong index, ulong term)
    {
        var remains = new LogRemains(index, term);
        foreach (IFile file in _files)
            remains.Add(file, mayBeCut: file == _files[^1] && file.Length < _options.SegmentBytes);
        return remains;
    }

    /// <summary>Sets the segments before a snapshot aside, if there are any, and the rest is sound up to an index.
    /// </summary>
    public bool TryDropBefore(in LogSnapshot from, ulong index)
    {
        try
        {
            int unneeded = _files.Count - SegmentSet.From(_disk, _directory, from.Index).Count;
            if (unneeded == 0 || LogReader.Read(_disk, _directory, from, _options).LastIndex < index)
                return false;
            foreach (IFile file in _files.Take(unneeded))
            {
                _disk.Rename(file.Path, file.Path + SegmentName.AsideSuffix);
                _disk.SyncDirectory(_directory);
            }

            return true;
        }
        catch (CorruptDataException)
        {
            return false;
        }
    }

    /// <summary>Atomically replaces the WAL with one segment, and sets the old ones aside.</summary>
    public void Replace(LogMetadata identity, LogState state, in LogSnapshot from, IReadOnlyList<LogEntry> entries)
    {
        using var writer = new LogWriter(_segments, identity, _options);
        writer.AppendState(state);
        writer.Rewrite(from, entries);
    }

    public void Dispose() => _segments.Dispose();
}
