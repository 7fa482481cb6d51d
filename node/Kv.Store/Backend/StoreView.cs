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

    /// <summary>Finds the KeyValue written at a revision. The revision must come from the key index.</summary>
    public ValueSlice Find(Revision revision)
    {
        var hint = default(BucketSeekHint);
        return Find(revision, ref hint);
    }

    /// <summary>Finds one of many KeyValues. It is fastest when the revisions are consecutive.</summary>
    public ValueSlice Find(Revision revision, ref BucketSeekHint hint)
    {
        for (int index = batches.Length - 1; index >= 0; index--)
        {
            if (batches[index].TryFind(revision, out PendingBytes place))
                return new ValueSlice(index, place);
        }

        Span<byte> key = stackalloc byte[Revision.EncodedBytes];
        revision.Encode(key, isDelete: false);
        if (!pages.Keys.TryGet(key, ref hint, out ReadOnlySpan<byte> value))
            throw Damage(key, $"revision {revision} is in the index, but missing from the database file");
        return new ValueSlice(value);
    }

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
}
