using System.Runtime.InteropServices;
using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>Collects the compacted rows that one commit deletes, and loads their leaves. The batch grows with the
/// writes that wait for the same commit. Otherwise heavy writes would add more in each commit than the compaction
/// deletes, and it would never catch up.</summary>
internal sealed class DeletionBatch
{
    private const int RowsMax = 10_000;

    // A batch is collected between two commits, so it may be in only every other one.
    private const int DeletedPerPending = 2;

    // The leaves of this many rows are read in parallel.
    private const int GroupRows = 32;

    // A commit rewrites the rows that share a page with a deleted one, and the WAL's fsync waits behind that write.
    private const long KeptBytesMax = 1 << 20;

    // The leaves must still be in memory when the commit needs them.
    private const long LoadedBytesMax = 32 << 20;

    // Reused, because allocating a list of this size for each commit triggers full garbage collections.
    private readonly List<RowSummary> _rows = [];
    private long _keptBytes;
    private long _loadedBytes;
    private (long Rows, long Bytes) _pending;

    public IReadOnlyList<RowSummary> Rows => _rows;

    /// <summary>Whether the number of the rows, or the size of their leaves, is enough for one commit.</summary>
    public bool IsFull => _rows.Count >= Math.Max(RowsMax, _pending.Rows * DeletedPerPending)
        || _keptBytes >= Math.Max(KeptBytesMax, _pending.Bytes)
        || _loadedBytes >= LoadedBytesMax;

    /// <summary>Takes up to about <paramref name="rowsMax"/> more rows. Returns false if none are left.</summary>
    public bool Fill(StoreView view, IEnumerator<RowSummary> dropped, int rowsMax)
    {
        _pending = view.MeasurePending();
        var leaves = new DeletionLoader(view.Pages.Keys);
        (long keptBefore, long loadedBefore) = (_keptBytes, _loadedBytes);
        for (long taken = 0; taken < rowsMax && !IsFull; taken += GroupRows)
        {
            int start = _rows.Count;
            while (_rows.Count - start < GroupRows && dropped.MoveNext())
                _rows.Add(dropped.Current);
            Load(leaves, CollectionsMarshal.AsSpan(_rows)[start..]);
            (_keptBytes, _loadedBytes) = (keptBefore + leaves.KeptBytes, loadedBefore + leaves.LoadedBytes);
            if (_rows.Count - start < GroupRows)
                return false;
        }

        return true;
    }

    public void Clear()
    {
        _rows.Clear();
        (_keptBytes, _loadedBytes) = (0, 0);
    }

    private static void Load(DeletionLoader leaves, ReadOnlySpan<RowSummary> group)
    {
        Span<byte> key = stackalloc byte[Revision.DeletionBytes];
        if (leaves.IsCold)
        {
            foreach (RowSummary row in group)
                leaves.Request(key[..row.Revision.Encode(key, row.IsDelete)]);
        }

        foreach (RowSummary row in group)
            leaves.Load(key[..row.Revision.Encode(key, row.IsDelete)]);
    }
}
