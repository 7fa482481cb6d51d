using Kv.Files;

namespace Kv.Testing;

/// <summary>An open file on a <see cref="SimulatedDisk"/>. It becomes unusable when the disk crashes.</summary>
internal sealed class SimulatedFile(SimulatedDisk disk, SimulatedContent content, string path, FileAccessMode mode)
    : IFile
{
    private readonly int _life = disk.Life;

    public string Path => path;

    public long Length => Guarded(static content => content.Length);

    public int Read(long offset, Span<byte> destination)
    {
        disk.BeforeRead?.Invoke(Path, offset, destination.Length);
        lock (disk.StateLock)
        {
            disk.RequireAlive(_life);
            return content.Read(offset, destination);
        }
    }

    public int ReadUncached(long offset, Span<byte> destination)
    {
        int count = Read(offset, destination);
        disk.ChangeUncachedRead?.Invoke(offset, destination[..count]);
        return count;
    }

    public void Write(long offset, ReadOnlySpan<byte> source)
    {
        lock (disk.StateLock)
        {
            RequireWritable();
            int fits = (int)disk.BeginWrite(_life, content, offset, source.Length);
            if (fits > 0)
                content.Write(offset, source[..fits]);
            disk.End(path, isWhole: fits == source.Length);
        }
    }

    public void SetLength(long length)
    {
        lock (disk.StateLock)
        {
            RequireWritable();
            disk.Begin(_life);
            content.SetLength(length);
            disk.End(path);
        }
    }

    public void Preallocate(long length)
    {
        lock (disk.StateLock)
        {
            RequireWritable();
            long fits = disk.BeginWrite(_life, content, offset: 0, length);
            if (fits == length)
                content.Preallocate(length);
            disk.End(path, isWhole: fits == length);
        }
    }

    public void Sync()
    {
        lock (disk.StateLock)
        {
            if (disk.BeginSync(_life))
                content.Sync();
            else
                content.FailSync();
            disk.End(path);
        }
    }

    public bool TryLock()
    {
        lock (disk.StateLock)
        {
            disk.RequireAlive(_life);
            content.LockedBy ??= this;
            return content.LockedBy == this;
        }
    }

    public IFileView Map(long reservedBytes) => Guarded(content =>
        disk.BeforeRead is null ? content.Map(reservedBytes) : new PlainView(content.Map(reservedBytes)));

    public void Dispose()
    {
        lock (disk.StateLock)
        {
            if (content.LockedBy == this)
                content.LockedBy = null;
        }
    }

    private T Guarded<T>(Func<SimulatedContent, T> ask)
    {
        lock (disk.StateLock)
        {
            disk.RequireAlive(_life);
            return ask(content);
        }
    }

    private void RequireWritable()
    {
        if (mode == FileAccessMode.Read)
            throw new IOException($"write {path}: opened for reading");
    }

    /// <summary>Loads no pages by itself, so the product loads them with reads that a test can fail.</summary>
    private sealed class PlainView(IFileView view) : IFileView
    {
        public unsafe byte* Start => view.Start;

        public long ReservedBytes => view.ReservedBytes;

        public void Dispose() => view.Dispose();
    }
}
