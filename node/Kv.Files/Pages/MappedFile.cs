namespace Kv.Files.Pages;

/// <summary>The database file and its current mapping. The file grows ahead of use, so its length rarely changes. Only
/// the writer may use this class, except for its reads.</summary>
internal sealed class MappedFile : IDisposable
{
    private readonly IFile _file;
    private readonly long _growBytes;
    private bool _isRandom;

    public MappedFile(IFile file, PageFileOptions options)
    {
        _file = file;
        _growBytes = options.GrowBytes;
        Length = file.Length;
        View = new MappedView(file.Map(Math.Max(options.ReservedBytes, Length)), options.CacheBytes ?? 0);
    }

    public string Path => _file.Path;

    public bool IsAtPath => _file.IsAtPath;

    public bool HasOnlyCachedReads => _file.HasOnlyCachedReads;

    public long Length { get; private set; }

    public MappedView View { get; private set; }

    public int Read(long offset, Span<byte> destination) => _file.Read(offset, destination);

    public int ReadUncached(long offset, Span<byte> destination) => _file.ReadUncached(offset, destination);

    public void Write(PageWriter pages)
    {
        pages.WriteTo(_file);
        _file.Sync();
    }

    public void Write(Meta meta)
    {
        byte[] page = new byte[meta.PageSize];
        meta.Write(page, meta.Slot);
        _file.Write((long)meta.Slot * meta.PageSize, page);
        _file.Sync();
    }

    /// <summary>Rewrites and syncs a page to make sure that it is on disk. An fsync alone is not enough, because the
    /// kernel marks pages clean after a failed fsync.</summary>
    public void RewriteAndSync(int page, int pageSize)
    {
        byte[] bytes = new byte[pageSize];
        long offset = (long)page * pageSize;
        int count = _file.Read(offset, bytes);
        _file.Write(offset, bytes.AsSpan(0, count));
        _file.Sync();
    }

    /// <summary>Makes room for <paramref name="needed"/> bytes in the file.</summary>
    public void Grow(long needed)
    {
        if (needed <= Length)
            return;

        Length = needed + _growBytes;
        _file.SetLength(Length);
    }

    /// <summary>Truncates the file. No reader or meta page may refer to data at or beyond <paramref name="length"/>.
    /// </summary>
    public void Shrink(long length)
    {
        Invariant.Require(length <= Length);
        _file.SetLength(length);
        Length = length;
    }

    public void Sync() => _file.Sync();

    /// <summary>Remaps the file if it has outgrown its mapping.</summary>
    public void Cover(long length)
    {
        if (length <= View.ReservedBytes)
            return;

        long step = Math.Min(View.ReservedBytes, PageFileOptions.ReserveBytesMax);
        var larger = new MappedView(_file.Map(Math.Max(length, View.ReservedBytes + step)), View.CacheBytes);
        View.Release();
        View = larger;
        if (_isRandom)
            AdviseRandom();
    }

    /// <inheritdoc cref="IFileView.AdviseRandom"/>
    public void AdviseRandom()
    {
        _isRandom = true;
        View.File.AdviseRandom();
    }

    public void Dispose()
    {
        View.Release();
        _file.Dispose();
    }
}
