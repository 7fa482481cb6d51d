namespace Kv.Files.Log;

/// <summary>The locked files of an open WAL: the current segment, the earlier ones that are still needed, and a spare.
/// The spare is preallocated as the next segment, so that a full disk is noticed early.</summary>
internal sealed class OpenSegments(IDisk disk, string directory, long segmentBytes) : IDisposable
{
    private const int SpareNames = 2;

    private readonly List<(SegmentName Name, IFile File)> _open = [];
    private IFile? _spare;
    private int _spareNumber;

    public IFile Current => _open[^1].File;

    public SegmentName CurrentName => _open[^1].Name;

    /// <summary>Takes ownership of an open file and locks it.</summary>
    public void Add(SegmentName name, IFile file)
    {
        _open.Add((name, file));
        Lock(file);
    }

    /// <summary>Renames the spare and makes it the current segment. Its header must already be on disk.</summary>
    public void Adopt(SegmentName name)
    {
        Invariant.Require(_spare is not null);
        string path = Path.Combine(directory, name.ToString());
        disk.Rename(_spare.Path, path);
        disk.SyncDirectory(directory);

        // Reopen the file, so that error messages show its new name.
        _spare.Dispose();
        _spare = null;
        _spareNumber++;
        Add(name, disk.Open(path, FileAccessMode.ReadWrite));
    }

    /// <summary>Returns an empty, locked, preallocated file for the next segment.</summary>
    public IFile TakeSpare()
    {
        if (_spare is null)
            Reserve();
        return _spare!;
    }

    /// <summary>Closes a spare that has been written to, so that the next segment gets an empty one.</summary>
    public void ForgetSpare()
    {
        _spare?.Dispose();
        _spare = null;
    }

    /// <summary>Preallocates the next segment. If the disk is full, the error is deferred until the current segment is
    /// used up.</summary>
    public void TryReserve()
    {
        try
        {
            Reserve();
        }
        catch (DiskFullException)
        {
            string path = SparePath;
            ForgetSpare();
            if (disk.FileExists(path)) // even creating the file may have failed
                disk.DeleteFile(path);
        }
    }

    /// <inheritdoc cref="LogWriter.OwnsDirectory"/>
    public bool OwnsDirectory() => _open.Select(each => each.File).Append(_spare)
        .Any(file => file is { IsAtPath: true } && disk.FileExists(file.Path));

    /// <inheritdoc cref="LogWriter.RequireSegments"/>
    public void RequireAll()
    {
        foreach ((_, IFile file) in _open)
        {
            if (!file.IsAtPath || !disk.FileExists(file.Path))
            {
                CorruptDataException.Throw(
                    DamagedPart.Segment, file.Path, "the segment has been deleted, moved or replaced");
            }
        }

        // A start needs no segment before a gap, but etcd reads them all.
        IReadOnlyList<SegmentName> all = SegmentName.In(disk, directory);
        for (int i = 1; i < all.Count; i++)
        {
            if (all[i - 1].Sequence + 1 != all[i].Sequence)
            {
                CorruptDataException.Throw(
                    DamagedPart.Log, directory, $"a segment is missing between {all[i - 1]} and {all[i]}");
            }
        }
    }

    /// <summary>Prepares the directory for a segment that replaces all others, and returns its name. The name leaves a
    /// gap in the sequence, because a start ignores the segments before a gap.</summary>
    public SegmentName BeginRewrite(ulong firstIndex)
    {
        disk.CreateDirectory(directory);
        disk.SyncAncestor(Path.GetDirectoryName(directory)!);
        DropSpares(); // they may be deleted or damaged too
        ulong last = _open.Count > 0 ? CurrentName.Sequence : 0;
        foreach (SegmentName name in SegmentName.In(disk, directory, withAside: true))
        {
            last = Math.Max(last, name.Sequence);
            if (name.IsAside)
                disk.DeleteLargeFile(Path.Combine(directory, name.ToString()));
        }

        return new SegmentName(last + 2, firstIndex);
    }

    /// <summary>Renames all segments but the current one, so that etcd does not read them.</summary>
    public void SetOthersAside()
    {
        Release(ulong.MaxValue);
        foreach (SegmentName name in SegmentName.In(disk, directory).Where(name => name != CurrentName))
        {
            string path = Path.Combine(directory, name.ToString());
            disk.Rename(path, path + SegmentName.AsideSuffix);
        }

        disk.SyncDirectory(directory);
    }

    /// <summary>Closes and unlocks the segments that have no entries after <paramref name="index"/>.</summary>
    public void Release(ulong index)
    {
        while (_open.Count > 1 && _open[1].Name.FirstIndex <= index)
        {
            _open[0].File.Dispose();
            _open.RemoveAt(0);
        }
    }

    /// <summary>Deletes the oldest released segments until <paramref name="keep"/> segments remain. Each deletion is
    /// synced, so a crash cannot leave a gap.</summary>
    public int Purge(int keep, HeldLog? hold)
    {
        IReadOnlyList<SegmentName> all = SegmentName.In(disk, directory, withAside: true);
        if (hold is not null)
            keep = Math.Max(keep, CountHeld(all, keep, hold));
        int deleted = 0;
        while (all.Count - deleted > keep && all[deleted].Sequence < _open[0].Name.Sequence)
        {
            disk.DeleteLargeFile(Path.Combine(directory, all[deleted].ToString()));
            disk.SyncDirectory(directory);
            deleted++;
        }

        return deleted;
    }

    public void Dispose()
    {
        foreach ((_, IFile file) in _open)
            file.Dispose();
        _spare?.Dispose();
    }

    /// <summary>Deletes the preallocated spare files, which a closed WAL does not need.</summary>
    public void DropSpares()
    {
        ForgetSpare();
        for (int number = 0; number < SpareNames; number++)
        {
            string path = Path.Combine(directory, $"{number}.tmp");
            if (disk.FileExists(path))
                disk.DeleteFile(path);
        }
    }

    private string SparePath => Path.Combine(directory, $"{_spareNumber % SpareNames}.tmp");

    private int CountHeld(IReadOnlyList<SegmentName> all, int keep, HeldLog hold)
    {
        int needed = all.Count - Math.Max(0, all.ToList().FindLastIndex(name => name.FirstIndex <= hold.Index));
        long allowed = keep + (hold.BytesMax / segmentBytes);
        long fitting = all.Count + (long)Math.Floor((double)hold.RoomBytes / segmentBytes);
        return (int)Math.Clamp(Math.Min(allowed, fitting), 0, needed);
    }

    private void Reserve()
    {
        _spare = disk.Open(SparePath, FileAccessMode.Create);
        try
        {
            Lock(_spare);
            _spare.Preallocate(segmentBytes);
        }
        catch (IOException)
        {
            ForgetSpare(); // a segment without its full length would count as cut
            throw;
        }
    }

    private static void Lock(IFile file)
    {
        if (!file.TryLock())
            throw new IOException($"lock {file.Path}: another process is using this WAL; stop that process first");
    }
}
