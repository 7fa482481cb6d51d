namespace Kv.Files;

/// <summary>The file system: either RealDisk or a simulated disk that loses unsynced data. Creating, renaming or
/// deleting a file is durable only after <see cref="SyncDirectory"/>. All failures are <see cref="IOException"/>s. A
/// failed write or fsync must end the process, because a retried fsync does not guarantee durability.</summary>
public interface IDisk
{
    /// <summary>The calls that are in progress; null if this disk does not track them.</summary>
    DiskActivity? Activity => null;

    bool FileExists(string path);

    bool DirectoryExists(string path);

    /// <summary>The names (not paths) of the files and directories in <paramref name="directory"/>, in ordinal
    /// order.</summary>
    IReadOnlyList<string> List(string directory);

    /// <summary>Opens a file; see <see cref="FileAccessMode"/> for what it creates.</summary>
    IFile Open(string path, FileAccessMode mode);

    /// <summary>Creates the directory and its parents with mode 0700, unless it exists.</summary>
    void CreateDirectory(string path);

    /// <summary>Moves a file or directory, replacing a file that has the new name.</summary>
    void Rename(string from, string to);

    void DeleteFile(string path);

    /// <summary>Deletes a large file without stalling fsyncs of other files. The file must not be open.</summary>
    void DeleteLargeFile(string path) => DeleteFile(path);

    /// <summary>Deletes a directory recursively.</summary>
    void DeleteDirectory(string path);

    void SyncDirectory(string path);

    /// <summary>Syncs a directory above the member's own. It may belong to another user or to a read-only file system,
    /// and is skipped if it cannot be synced for such a reason.</summary>
    void SyncAncestor(string path) => SyncDirectory(path);
}

/// <summary>How a file is opened.</summary>
public enum FileAccessMode
{
    /// <summary>Opens an existing file read-only.</summary>
    Read,

    /// <summary>Opens an existing file for reading and writing.</summary>
    ReadWrite,

    /// <summary>Creates the file with mode 0600, or truncates it if it exists.</summary>
    Create,
}

/// <summary>An open file. Offsets and lengths are in bytes. Writes must not be concurrent, but a read may run during a
/// write to other bytes.</summary>
public interface IFile : IDisposable
{
    string Path { get; }

    long Length { get; }

    /// <summary>False if the file has been deleted, moved or replaced since it was opened.</summary>
    bool IsAtPath => true;

    /// <summary>Whether the file system has refused to read past the page cache.</summary>
    bool HasOnlyCachedReads => false;

    /// <summary>The start of the space at the end that has never been written, and so reads as zeros. It is the length
    /// if the file system does not tell.</summary>
    long FindWrittenEnd() => Length;

    /// <summary>Reads up to <paramref name="destination"/>'s length; fewer only at the end of the file.</summary>
    int Read(long offset, Span<byte> destination);

    /// <summary>Like <see cref="Read"/>, but from the device instead of the page cache, where the file system allows
    /// that. For one thread at a time.</summary>
    int ReadUncached(long offset, Span<byte> destination) => Read(offset, destination);

    /// <summary>Writes all of <paramref name="source"/>, growing the file if needed.</summary>
    void Write(long offset, ReadOnlySpan<byte> source);

    /// <summary>Truncates, or grows with zeros (sparse where the file system can).</summary>
    void SetLength(long length);

    /// <summary>Grows the file to <paramref name="length"/> and allocates disk space for it; new bytes read as zeros.
    /// Throws <see cref="IOException"/> if the disk is full.</summary>
    void Preallocate(long length);

    /// <summary>Returns when the content and the length are durable (fdatasync).</summary>
    void Sync();

    /// <summary>Takes the exclusive advisory lock (flock) that etcd and its tools respect; false if another process
    /// holds it. Held until disposed.</summary>
    bool TryLock();

    /// <summary>Maps the file read-only into <paramref name="reservedBytes"/> of address space. The mapping may be
    /// longer than the file, so that it covers later growth. Bytes beyond the end of the file must not be accessed.
    /// </summary>
    IFileView Map(long reservedBytes);
}

/// <summary>A read-only view of a file in memory; sees later writes to the file.</summary>
public interface IFileView : IDisposable
{
    /// <summary>The first byte of the file. Valid until disposed.</summary>
    unsafe byte* Start { get; }

    long ReservedBytes { get; }

    /// <summary>From now on, touching a page that is not in memory reads only that page.</summary>
    void AdviseRandom()
    {
    }

    /// <summary>Whether <see cref="Load"/> is worth its cost: the kernel does not read ahead, and this thread has had
    /// to read from a disk since one of its last few calls.</summary>
    bool IsCold() => false;

    /// <summary>Reads a range into memory as touching it would, but without SIGBUS. Returns false if a read fails, and
    /// always before Linux 5.14.</summary>
    bool TryMap(long offset, long bytes) => false;

    /// <summary>Begins to read a range into memory. It is only a hint, and never fails.</summary>
    void Load(long offset, long bytes)
    {
    }
}
