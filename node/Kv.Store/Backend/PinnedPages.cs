using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>A reference-counted read transaction that all readers of the latest commit share. This costs one
/// transaction per commit instead of one per request.</summary>
internal sealed class PinnedPages
{
    private readonly ReadTransaction _read;
    private int _holders = 1;

    public PinnedPages(StoreFile file)
    {
        File = file;
        _read = file.Pages.BeginRead();
        bool isThere = _read.TryOpenBucket(StoreBuckets.Name(StoreBucket.Key), out Bucket keys);
        Invariant.Require(isThere);
        Keys = keys;
        Rows = file.Rows;
        InUseBytes = file.Pages.InUseBytes;
    }

    public StoreFile File { get; }

    public ReadTransaction Read => _read;

    public Bucket Keys { get; }

    /// <summary>The size of this commit without its free pages.</summary>
    public long InUseBytes { get; }

    /// <summary>The rows of <see cref="Keys"/>, as they were written. A read-only file gets them with its index.
    /// </summary>
    public RowList Rows { get; set; }

    /// <summary>Adds a reference. Returns false if the transaction has ended, in which case a newer one exists.
    /// </summary>
    public bool TryHold()
    {
        int holders = Volatile.Read(ref _holders);
        while (holders > 0)
        {
            int seen = Interlocked.CompareExchange(ref _holders, holders + 1, holders);
            if (seen == holders)
                return true;
            holders = seen;
        }

        return false;
    }

    public void RemoveReference()
    {
        int left = Interlocked.Decrement(ref _holders);
        Invariant.Require(left >= 0);
        if (left == 0)
            _read.Dispose();
    }
}
