using Kv.Files;
using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>An opened database file that is not in use yet. It is either the member's own file at startup, or a
/// snapshot from the leader that is being loaded.</summary>
internal sealed class OpenedStore : IBucketReader
{
    private readonly PagesReader _reader;

    private OpenedStore(PageFile pages, ulong index, ulong term, IndexLoader? keys)
    {
        RowList rows = keys?.ListRows() ?? RowList.Empty;
        Pages = new PinnedPages(new StoreFile(pages) { CommittedIndex = index, Loaded = keys, Rows = rows });
        _reader = new PagesReader(Pages.Read);
        Active = new PendingBatch { ConsistentIndex = index, Term = term };
        View = new StoreView(Pages, [Active]);
    }

    /// <summary>The batch for the next applied changes.</summary>
    public PendingBatch Active { get; }

    /// <summary>The initial view. It holds one reference, which passes to the backend that adopts this store.
    /// </summary>
    public StoreView View { get; }

    public string Path => Pages.Read.Path;

    private PinnedPages Pages { get; }

    /// <summary>Opens or creates the database file.</summary>
    public static OpenedStore Open(IDisk disk, string path, PageFileOptions options, CheckedStore? earlier = null)
    {
        IndexLoader? keys = options.ReadOnly ? null : earlier?.Keys ?? new IndexLoader();
        var pages = PageFile.Open(disk, path, options with { EarlierPass = earlier?.Pass }, keys);
        try
        {
            CreateBuckets(pages);
            (ulong index, ulong term) = ReadPlace(pages);
            return new OpenedStore(pages, index, term, keys);
        }
        catch
        {
            pages.Dispose();
            throw;
        }
    }

    public bool TryGet(StoreBucket bucket, ReadOnlySpan<byte> key, out byte[] value) =>
        _reader.TryGet(bucket, key, out value);

    public void ForEach(StoreBucket bucket, StoreVisitor visitor) => _reader.ForEach(bucket, visitor);

    // Returns the index and term of the last entry applied to the file.
    private static (ulong Index, ulong Term) ReadPlace(PageFile pages)
    {
        using ReadTransaction read = pages.BeginRead();
        var reader = new PagesReader(read);
        return (reader.ReadNumber(MetaKeys.ConsistentIndex), reader.ReadNumber(MetaKeys.Term));
    }

    // A bucket that cannot be found because of damage must not be created again.
    private static void CheckBucketNames(ReadTransaction read)
    {
        Cursor names = read.Root.OpenCursor();
        ReadOnlySpan<byte> previous = [];
        for (bool isThere = names.SeekFirst(); isThere; isThere = names.Next())
        {
            if (!names.IsBucket || names.Key.SequenceCompareTo(previous) <= 0 || !read.TryOpenBucket(names.Key, out _))
                CorruptDataException.Throw(DamagedPart.Database, read.Path, "the list of buckets is damaged");
            previous = names.Key;
        }
    }

    private static void CreateBuckets(PageFile pages)
    {
        using (var read = pages.BeginRead())
        {
            CheckBucketNames(read);
            if (StoreBuckets.All.All(bucket => read.TryOpenBucket(StoreBuckets.Name(bucket), out _)))
                return;
        }

        using var write = pages.BeginWrite();
        foreach (StoreBucket bucket in StoreBuckets.All)
            write.CreateBucketIfMissing(StoreBuckets.Name(bucket));
        write.Commit();
    }
}
