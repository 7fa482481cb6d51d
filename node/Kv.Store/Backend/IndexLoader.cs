using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>Builds the key index and the <see cref="RowList"/> from the rows of the "key" bucket. It stops at an
/// invalid row, but reports that only in <see cref="Finish"/>, because the file's checksum must be compared first: its
/// finding decides on a repair.</summary>
internal sealed class IndexLoader : IRowLoader
{
    private const string OutOfOrder = "the revision is out of order";
    private const int RowsBetweenLooks = 16_384;

    private readonly KeyIndex _index = new();
    private readonly RowSorter _rows = new() { IsOutsideHeap = true };
    private (byte[] Key, string Finding)? _damage;
    private long _count;
    private bool _isFrugal;

    public ReadOnlySpan<byte> Bucket => StoreBuckets.Name(StoreBucket.Key);

    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, uint term)
    {
        if (_damage is null && AddOrReject(key, value, term) is { } finding)
            _damage = (key.ToArray(), finding);
        if (++_count % RowsBetweenLooks == 0 && !_isFrugal)
            SaveMemoryIfShort();
    }

    /// <summary>Call it once, after the last row, and before <see cref="Finish"/>.</summary>
    public RowList ListRows()
    {
        var list = new RowList.Editor(RowList.Empty);
        Revision? last = null;
        foreach (RowSummary row in _rows.TakeSorted())
        {
            // A put and a tombstone of one revision have different keys, so the tree can hold both.
            if (row.Revision == last)
            {
                byte[] key = new byte[Revision.DeletionBytes];
                row.Revision.Encode(key, isDelete: true);
                _damage ??= (key, OutOfOrder);
            }

            last = row.Revision;
            list.Append(row);
        }

        return list.ToList();
    }

    /// <exception cref="Files.CorruptDataException">A row was invalid.</exception>
    public KeyIndex Finish(StoreView view)
    {
        if (_damage is { } damage)
            throw view.Damage(damage.Key, damage.Finding);
        _index.FinishLoading();
        if (_isFrugal)
            _index.SetFrugal(false);
        return _index;
    }

    // A member whose memory was nearly full must fit into it again, although the rows now come in another order.
    private void SaveMemoryIfShort()
    {
        _isFrugal = GC.GetTotalMemory(forceFullCollection: false) > GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 2;
        if (_isFrugal)
            _index.SetFrugal(true);
    }

    private string? AddOrReject(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, uint term)
    {
        if (!Revision.TryDecode(key, out Revision revision, out bool isDelete))
            return "the key is not a valid revision";
        if (revision.Sub > int.MaxValue)
            return OutOfOrder;
        if (!KeyValueView.TryRead(value, out KeyValueView row) || row.Version < 0)
            return "the value is not a valid KeyValue";

        var id = new RowId(revision.Main, (int)revision.Sub, term);
        KeySlot slot = isDelete
            ? KeySlot.OfDeletion(id)
            : KeySlot.OfPut(new KeyState(id, row.Created, row.Version), row.Value.Length, row.Lease);
        _index.Load(row.Key, slot);
        _rows.Add(new RowSummary(id, isDelete, value.Length));
        return null;
    }
}
