using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>Lists the rows of the "key" bucket as the file has them now, with any damage.</summary>
internal sealed class FoundRows : IRowLoader
{
    private readonly RowSorter _rows = new() { IsOutsideHeap = true };
    private readonly string _path;

    private FoundRows(string path) => _path = path;

    public ReadOnlySpan<byte> Bucket => StoreBuckets.Name(StoreBucket.Key);

    /// <summary>Reads the file, and returns the rows in revision order, for one enumeration.</summary>
    public static IEnumerable<RowSummary> Read(ReadTransaction read, CancellationToken cancellation)
    {
        var found = new FoundRows(read.Path);
        read.RunPass(new FilePassOptions { Loader = found, Cancellation = cancellation });
        return found._rows.TakeSorted();
    }

    /// <summary>Reads the file. A sound one has the remembered rows, so only a damaged one needs the memory for a
    /// second list.</summary>
    public static RowList List(PinnedPages pages, CancellationToken cancellation)
    {
        FilePassResult pass = pages.Read.RunPass(new FilePassOptions { Cancellation = cancellation });
        return pass.MatchesChecksum ? pages.Rows : RowList.Empty.Append(Read(pages.Read, cancellation));
    }

    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, uint term)
    {
        if (!Revision.TryDecode(key, out Revision revision, out bool isDelete) || revision.Sub > int.MaxValue)
            throw DamagedRow.Of(_path, StoreBucket.Key, key, "the key is not a valid revision");
        _rows.Add(RowSummary.Of(revision, isDelete, value.Length, term));
    }
}
