namespace Kv.Files.Pages;

/// <summary>Options for opening a database file. The defaults are for production; tests use smaller values.</summary>
public sealed record PageFileOptions
{
    /// <summary>The most address space to reserve ahead of need. It costs nothing unless the process has a limit. The
    /// garbage collector takes half of such a limit, and old and new mappings exist side by side.</summary>
    internal static long ReserveBytesMax { get; } = Math.Min(10L << 30, ResourceLimits.AddressSpaceBytes / 32);

    /// <summary>The page size of a new file. An existing file keeps its own.</summary>
    public int PageSize { get; init; } = 4096;

    /// <summary>The address space reserved so that the file can grow without remapping. If the file outgrows it, it is
    /// remapped.</summary>
    public long ReservedBytes { get; init; } = ReserveBytesMax;

    /// <summary>The file grows by this much more than is needed now, as etcd's does.</summary>
    public long GrowBytes { get; init; } = 16L << 20;

    /// <summary>Defragmentation truncates the file by this much per step. Freeing blocks delays every fsync on the file
    /// system, by about 300 ms per GiB on ext4.</summary>
    public long ShrinkBytes { get; init; } = 4L << 20;

    /// <summary>How much of the file the page cache can hold. A server sets it: a lookup then reads only its own pages,
    /// and scans use <see cref="ReadAhead"/>. If null, the kernel reads around every missing page.</summary>
    public long? CacheBytes { get; init; }

    /// <summary>Whether each commit writes the free list. If not (as in etcd), commits write less.</summary>
    public bool StoreFreeList { get; init; }

    public ICommitObserver? Observer { get; init; }

    /// <summary>Called with the size of each page that is checked while the file opens.</summary>
    public Action<long>? OnOpening { get; init; }

    /// <summary>A pass over this very file, so that opening it needs none, and loads no rows. It can be used once.
    /// </summary>
    public FilePassResult? EarlierPass { get; init; }

    /// <summary>Takes the rows as they are, even if they do not match the file's checksum.</summary>
    public bool AcceptsRows { get; init; }

    /// <summary>Opens the file read-only, without locking it or loading the free list.</summary>
    public bool ReadOnly { get; init; }
}
