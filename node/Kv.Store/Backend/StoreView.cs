using System.Runtime.CompilerServices;
using Kv.Files;
using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>A read transaction plus the uncommitted batches that follow it, oldest first. Together they contain every
/// applied row that is not compacted. The last batch keeps growing while the view is held. The backend publishes a new
/// view whenever it seals or commits a batch.</summary>
internal sealed class StoreView(PinnedPages pages, PendingBatch[] batches)
{
    public PinnedPages Pages => pages;

    public ReadOnlySpan<PendingBatch> Batches => batches;

    public PendingBatch Active => batches[^1];

    /// <summary>The number of uncommitted rows, and about how much they will add to the file.</summary>
    public (long Rows, long Bytes) MeasurePending()
    {
        (long rows, long bytes) = (0, 0);
        foreach (PendingBatch batch in batches)
            (rows, bytes) = (rows + batch.RowCount, bytes + batch.Bytes);
        return (rows, bytes + (rows * Backend.RowOverheadBytes));
    }

    /// <summary>The uncommitted rows up to a revision, which must have been applied.</summary>
    public IEnumerable<RowSummary> PendingRows(long upTo)
    {
        foreach (PendingBatch batch in batches)
        {
            for (int index = 0; index < batch.RowCount && batch.Row(index).Revision.Main <= upTo; index++)
            {
                PendingRow row = batch.Row(index);
                var id = RowId.Of(row.Revision, row.IsDelete, batch.Arena.Span(row.Value));
                yield return new RowSummary(id, row.IsDelete, row.Value.Length);
            }
        }
    }

    /// <summary>Finds a KeyValue that the key index refers to.</summary>
    /// <exception cref="CorruptDataException">The row is missing, or is not what was written.</exception>
    public ValueSlice Find(RowId row)
    {
        var hint = default(BucketSeekHint);
        ValueSlice found = FindUnverified(row.Revision, ref hint);
        Verify(row, found);
        return found;
    }

    /// <summary>Finds one of many KeyValues, which the caller must pass to <see cref="Verify"/>. It is fastest when the
    /// revisions are consecutive.</summary>
    public ValueSlice FindUnverified(Revision revision, ref BucketSeekHint hint)
    {
        for (int index = batches.Length - 1; index >= 0; index--)
        {
            if (batches[index].TryFind(revision, out PendingBytes place))
                return new ValueSlice(index, place);
        }

        Span<byte> key = stackalloc byte[Revision.EncodedBytes];
        revision.Encode(key, isDelete: false);
        if (!pages.Keys.TryGet(key, ref hint, out ReadOnlySpan<byte> value))
            throw Missing(revision);
        return new ValueSlice(value);
    }

    /// <summary>Compares a row of the file with its checksum. Uncommitted rows have never been on the disk.</summary>
    /// <exception cref="CorruptDataException">The row is not what was written.</exception>
    public void Verify(RowId row, ValueSlice found, bool isDelete = false)
    {
        if (found.IsInPages && RowId.Of(row.Revision, isDelete, found.Mapped).Checksum != row.Checksum)
            throw Changed(row.Revision);
    }

    public CorruptDataException Missing(Revision revision) => Damage(
        revision, isDelete: false, $"{NameOf(revision)} is in the index, but missing from the database file");

    /// <summary>Creates the exception for a corrupt row in the "key" bucket.</summary>
    public CorruptDataException Damage(ReadOnlySpan<byte> key, string finding) =>
        DamagedRow.Of(pages.Read.Path, StoreBucket.Key, key, finding);

    /// <summary>Creates the exception for the corrupt row at a revision.</summary>
    public CorruptDataException Damage(Revision revision, bool isDelete, string finding)
    {
        Span<byte> key = stackalloc byte[Revision.DeletionBytes];
        int length = revision.Encode(key, isDelete);
        return Damage(key[..length], finding);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> Read(ValueSlice slice) =>
        slice.IsInPages ? slice.Mapped : batches[slice.Batch].Arena.Span(slice.Place);

    /// <summary>Returns memory that stays valid after the view is released. Bytes in the mapped file are copied.
    /// </summary>
    public ReadOnlyMemory<byte> Keep(ValueSlice slice) =>
        slice.IsInPages ? slice.Mapped.ToArray() : batches[slice.Batch].Arena.Memory(slice.Place);

    // The finding is that of the file's checksum, because that would fail too, and can verify a repair.
    public CorruptDataException Changed(Revision revision) =>
        new(DamagedPart.Database, $"{pages.Read.Path}, {NameOf(revision)}", PageFile.WrongRows);

    private string NameOf(Revision revision) => pages.File.KeyAt?.Invoke(revision) is { } key
        ? $"revision {revision} of key {DamagedRow.Text(key)}"
        : $"revision {revision}";
}
