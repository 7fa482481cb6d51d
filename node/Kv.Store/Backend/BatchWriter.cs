using System.Buffers.Binary;
using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>Writes sealed batches and their applied index into a write transaction, and deletes compacted rows.
/// </summary>
internal static class BatchWriter
{
    // Revisions are append-only, so pages need little room for later inserts.
    private const double KeyFillPercent = 0.9;

    // One entry can add millions of rows to a batch. The transaction takes them in parts of this size, because it
    // holds two copies of each row.
    private const int PartRowsMax = 1 << 16;
    private const long PartBytesMax = 16 << 20;

    public static void Write(
        WriteTransaction write, ReadOnlySpan<PendingBatch> batches, ReadOnlySpan<PrunedRows> pruned)
    {
        WriteBucket keys = OpenKeys(write);
        WriteBucket meta = OpenMeta(write);
        foreach (PrunedRows rows in pruned)
            Prune(keys, meta, rows);

        foreach (PendingBatch batch in batches)
        {
            WriteRows(write, batch);
            WriteOperations(write, batch);
        }

        if (batches.Length > 0 && batches[^1].ConsistentIndex > 0)
        {
            meta = OpenMeta(write);
            PutNumber(meta, MetaKeys.ConsistentIndex, batches[^1].ConsistentIndex);
            PutNumber(meta, MetaKeys.Term, batches[^1].Term);
        }
    }

    private static WriteBucket OpenKeys(WriteTransaction write)
    {
        WriteBucket keys = write.CreateBucketIfMissing(StoreBuckets.Name(StoreBucket.Key));
        keys.FillPercent = KeyFillPercent;
        return keys;
    }

    private static WriteBucket OpenMeta(WriteTransaction write) =>
        write.CreateBucketIfMissing(StoreBuckets.Name(StoreBucket.Meta));

    private static void WriteRows(WriteTransaction write, PendingBatch batch)
    {
        WriteBucket keys = OpenKeys(write);
        (int partStart, long partBytes) = (0, 0);
        Span<byte> key = stackalloc byte[Revision.DeletionBytes];
        for (int index = 0; index < batch.RowCount; index++)
        {
            if (index - partStart == PartRowsMax || partBytes >= PartBytesMax)
            {
                write.Flush();
                keys = OpenKeys(write);
                (partStart, partBytes) = (index, 0);
            }

            ref readonly PendingRow row = ref batch.Row(index);
            partBytes += row.Value.Length;
            int length = row.Revision.Encode(key, row.IsDelete);
            keys.Put(key[..length], batch.Arena.Span(row.Value));
        }
    }

    private static void WriteOperations(WriteTransaction write, PendingBatch batch)
    {
        foreach (PendingOperation operation in batch.Operations)
        {
            WriteBucket bucket = write.CreateBucketIfMissing(StoreBuckets.Name(operation.Bucket));
            ReadOnlySpan<byte> key = batch.Arena.Span(operation.Key);
            if (operation.IsDelete)
                bucket.Delete(key);
            else
                bucket.Put(key, batch.Arena.Span(operation.Value));
        }
    }

    private static void Prune(WriteBucket keys, WriteBucket meta, PrunedRows rows)
    {
        Span<byte> key = stackalloc byte[Revision.DeletionBytes];
        foreach ((Revision revision, bool isDelete) in rows.Rows)
        {
            int length = revision.Encode(key, isDelete);

            // A damaged branch can hide a row. If its tombstone went without it, the key would come back.
            if (!keys.Delete(key[..length]))
                throw DamagedRow.Of(rows.File.Pages.Path, StoreBucket.Key, key[..length], "a search misses the row");
        }

        if (rows.Finished is not { } finished)
            return;
        int encoded = new Revision(finished, 0).Encode(key, isDelete: false);
        meta.Put(MetaKeys.FinishedCompaction, key[..encoded]);
    }

    private static void PutNumber(WriteBucket meta, ReadOnlySpan<byte> key, ulong number)
    {
        Span<byte> value = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(value, number);
        meta.Put(key, value);
    }
}
