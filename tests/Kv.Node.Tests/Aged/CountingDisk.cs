using Kv.Files;

namespace Kv.Node.Tests.Aged;

/// <summary>Counts the reads that a disk behind a small page cache would get for one file. It sees reads, hints and
/// probes, but not a plain touch of the mapping.</summary>
internal sealed class CountingDisk(IDisk disk, long cacheBytes) : IDisk
{
    public const int ReadBytesMax = 128 * 1024;

    private const int PageBytes = 4096;

    private readonly HashSet<long> _cached = [];
    private readonly Queue<long> _oldestFirst = new();

    public long Reads { get; private set; }

    public long Bytes { get; private set; }

    public void Reset()
    {
        (Reads, Bytes) = (0, 0);
        _cached.Clear();
        _oldestFirst.Clear();
    }

    public IFile Open(string path, FileAccessMode mode) => new CountedFile(this, disk.Open(path, mode));

    public bool FileExists(string path) => disk.FileExists(path);

    public bool DirectoryExists(string path) => disk.DirectoryExists(path);

    public IReadOnlyList<string> List(string directory) => disk.List(directory);

    public void CreateDirectory(string path) => disk.CreateDirectory(path);

    public void Rename(string from, string to) => disk.Rename(from, to);

    public void DeleteFile(string path) => disk.DeleteFile(path);

    public void DeleteDirectory(string path) => disk.DeleteDirectory(path);

    public void SyncDirectory(string path) => disk.SyncDirectory(path);

    private void CountRead(long bytes)
    {
        Reads += (bytes + ReadBytesMax - 1) / ReadBytesMax;
        Bytes += bytes;
    }

    // Each run of missing pages is a read of its own.
    private void LoadIntoCache(long offset, long bytes)
    {
        long missing = 0;
        for (long page = offset / PageBytes; page * PageBytes < offset + bytes; page++)
        {
            if (!_cached.Add(page))
            {
                CountRead(missing);
                missing = 0;
                continue;
            }

            missing += PageBytes;
            _oldestFirst.Enqueue(page);
            if (_cached.Count > cacheBytes / PageBytes)
                _cached.Remove(_oldestFirst.Dequeue());
        }

        CountRead(missing);
    }

    private sealed class CountedFile(CountingDisk counts, IFile file) : IFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public int Read(long offset, Span<byte> destination)
        {
            counts.LoadIntoCache(offset, destination.Length);
            return file.Read(offset, destination);
        }

        public int ReadUncached(long offset, Span<byte> destination)
        {
            counts.CountRead(destination.Length);
            return file.Read(offset, destination);
        }

        public void Write(long offset, ReadOnlySpan<byte> source) => file.Write(offset, source);

        public void SetLength(long length) => file.SetLength(length);

        public void Preallocate(long length) => file.Preallocate(length);

        public void Sync() => file.Sync();

        public bool TryLock() => file.TryLock();

        public IFileView Map(long reservedBytes) => new CountedView(counts, file.Map(reservedBytes));

        public void Dispose() => file.Dispose();
    }

    private sealed class CountedView(CountingDisk counts, IFileView view) : IFileView
    {
        public unsafe byte* Start => view.Start;

        public long ReservedBytes => view.ReservedBytes;

        public bool IsCold() => true;

        public bool TryMap(long offset, long bytes)
        {
            counts.LoadIntoCache(offset, bytes);
            return true;
        }

        public void Load(long offset, long bytes) => counts.LoadIntoCache(offset, bytes);

        public void Dispose() => view.Dispose();
    }
}
