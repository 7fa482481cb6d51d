using Kv.Files;

namespace Kv.Testing;

/// <summary>An in-memory disk with randomized worst-case failures. A crash keeps an arbitrary subset of unsynced
/// sectors and may undo unsynced directory changes. After a failed sync, reads still return the data, but later syncs
/// do not make it durable. Operations are numbered, so a test can inject a crash or error at each one in turn.
/// </summary>
public sealed class SimulatedDisk(Random random) : IDisk, IDisposable
{
    private readonly SimulatedDirectories _names = new();
    private readonly List<SimulatedContent> _contents = [];
    private bool _isOff;

    /// <summary>The number of modifying operations so far: writes, length changes, syncs and directory changes.
    /// </summary>
    public long OperationCount { get; private set; }

    /// <summary>The power fails during this operation, which may take effect fully, partly or not at all.</summary>
    public long? CrashAtOperation { get; set; }

    /// <summary>This operation throws an <see cref="IOException"/>. A write may be partly done.</summary>
    public long? FailAtOperation { get; set; }

    public bool FailNextSync { get; set; }

    /// <summary>The number of operations that failed by injection or because the disk was full.</summary>
    public long FailureCount { get; private set; }

    /// <summary>Sees the offset and bytes of each read past the page cache, and may change them or throw.</summary>
    public Action<long, Span<byte>>? ChangeUncachedRead { get; set; }

    /// <summary>Sees the path, offset and length of each read by a system call, and may throw.</summary>
    public Action<string, long, int>? BeforeRead { get; set; }

    /// <summary>The total space available to files.</summary>
    public long CapacityBytes { get; set; } = long.MaxValue;

    /// <summary>Whether there is space for another directory entry.</summary>
    public bool HasRoomForNames { get; set; } = true;

    /// <summary>The space that files currently use.</summary>
    public long UsedBytes
    {
        get
        {
            lock (StateLock)
                return _names.Files().Sum(file => file.AllocatedBytes);
        }
    }

    /// <summary>Whether the power is off. Call <see cref="Crash"/> to restore it.</summary>
    public bool IsOff => _isOff;

    internal int Life { get; private set; }

    internal Lock StateLock { get; } = new();

    /// <summary>Power-cycles the disk. Open files become unusable. Synced data survives, along with a random part of
    /// the unsynced data.</summary>
    public void Crash()
    {
        lock (StateLock)
        {
            Func<int, int> pick = PickVersions();
            _names.Crash(pick);
            foreach (SimulatedContent content in _contents)
                content.Crash(pick);
            _isOff = false;
            CrashAtOperation = null;
            Life++;
        }
    }

    public bool FileExists(string path) => Find(path) is SimulatedContent;

    public bool DirectoryExists(string path) => Find(path) is not (null or SimulatedContent);

    public IReadOnlyList<string> List(string directory)
    {
        lock (StateLock)
        {
            RequireAlive(Life);
            return _names.List(directory);
        }
    }

    public IFile Open(string path, FileAccessMode mode)
    {
        lock (StateLock)
        {
            RequireAlive(Life);
            var content = _names.Find(path) as SimulatedContent;
            if (mode == FileAccessMode.Create)
            {
                Begin(Life);
                if (content is null)
                {
                    if (!HasRoomForNames)
                        throw new DiskFullException($"open {path}: no space left on the simulated disk", 28);
                    content = new SimulatedContent();
                    _contents.Add(content);
                    _names.CreateFile(path, content);
                }
                else
                {
                    content.SetLength(0);
                }

                End(path);
            }

            return content is null
                ? throw new FileNotFoundException($"open {path}: not found", path)
                : new SimulatedFile(this, content, path, mode);
        }
    }

    public void CreateDirectory(string path)
    {
        if (DirectoryExists(path))
            return;
        string? parent = Path.GetDirectoryName(path);
        if (!string.IsNullOrEmpty(parent))
            CreateDirectory(parent);
        Change(path, () => _names.CreateFolder(path));
    }

    public void Rename(string from, string to) => Change(from, () => _names.Rename(from, to));

    public void DeleteFile(string path)
    {
        if (!FileExists(path))
            throw new FileNotFoundException($"delete {path}: not found", path);
        Change(path, () => _names.Delete(path));
    }

    public void DeleteDirectory(string path)
    {
        foreach (string name in List(path))
        {
            string child = Path.Combine(path, name);
            if (FileExists(child))
                DeleteFile(child);
            else
                DeleteDirectory(child);
        }

        Change(path, () => _names.Delete(path));
    }

    public void SyncDirectory(string path)
    {
        lock (StateLock)
        {
            if (BeginSync(Life))
                _names.Sync(path);
            End(path);
        }
    }

    public void Dispose() => _contents.ForEach(content => content.Dispose());

    internal void RequireAlive(int life)
    {
        if (_isOff || life != Life)
            throw new SimulatedCrashException(OperationCount);
    }

    internal void Begin(int life)
    {
        RequireAlive(life);
        OperationCount++;
        if (OperationCount != FailAtOperation)
            return;
        FailureCount++;
        throw new IOException($"operation {OperationCount} failed, as the test asked");
    }

    /// <summary>Returns how many of the <paramref name="count"/> bytes will be written.</summary>
    internal long BeginWrite(int life, SimulatedContent content, long offset, long count)
    {
        RequireAlive(life);
        OperationCount++;
        if (OperationCount == FailAtOperation)
            return ToSector(offset, random.NextInt64(count));
        if (CapacityBytes == long.MaxValue)
            return count;

        long free = CapacityBytes - _names.Files().Sum(file => file.AllocatedBytes);
        long fits = content.AllocatedBytes + free - offset;
        return fits >= count ? count : ToSector(offset, Math.Max(fits, 0));
    }

    /// <summary>Returns whether the sync will succeed. If not, <see cref="End"/> throws the error.</summary>
    internal bool BeginSync(int life)
    {
        RequireAlive(life);
        OperationCount++;
        if (FailNextSync)
            FailAtOperation = OperationCount;
        FailNextSync = false;
        return OperationCount != FailAtOperation && OperationCount < (CrashAtOperation ?? long.MaxValue);
    }

    internal void End(string path, bool isWhole = true)
    {
        if (OperationCount >= CrashAtOperation)
        {
            _isOff = true;
            throw new SimulatedCrashException(OperationCount);
        }

        if (OperationCount != FailAtOperation && isWhole)
            return;
        FailureCount++;
        throw OperationCount == FailAtOperation
            ? new IOException($"{path}: operation {OperationCount} failed, as the test asked")
            : new DiskFullException($"write {path}: no space left on the simulated disk", 28);
    }

    private object? Find(string path)
    {
        lock (StateLock)
        {
            RequireAlive(Life);
            return _names.Find(path);
        }
    }

    private void Change(string path, Action change)
    {
        lock (StateLock)
        {
            Begin(Life);
            change();
            End(path);
        }
    }

    // A partial write ends on a sector boundary.
    private static long ToSector(long offset, long count) =>
        Math.Max(((offset + count) / SimulatedContent.SectorSize * SimulatedContent.SectorSize) - offset, 0);

    // Pick "lose everything" and "lose nothing" explicitly, because independent choices per sector would rarely produce
    // them.
    private Func<int, int> PickVersions() => random.Next(6) switch
    {
        0 => static _ => 0,
        1 => static count => count - 1,
        _ => count => random.Next(count),
    };
}
