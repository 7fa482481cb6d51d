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

    /// <returns>The rows that the file has after the commit.</returns>
    public static RowList Write(
        WriteTransaction write, StoreFile file, ReadOnlySpan<PendingBatch> batches, ReadOnlySpan<PrunedRows> pruned)
    {
        SettingRows settings = file.Settings;
        var list = new RowList.Editor(file.Rows);
        bool restores = false;
        foreach (PendingBatch batch in batches)
            restores |= batch.RestoresSettings;
        if (restores)
            settings.Restore(write);
        foreach (PrunedRows rows in pruned)
            Prune(write, settings, rows, list);

        foreach (PendingBatch batch in batches)
        {
            WriteRows(write, batch, list);
            WriteOperations(write, settings, batch);
        }

        if (batches.Length > 0 && batches[^1].ConsistentIndex > 0)
        {
            PutNumber(write, settings, MetaKeys.ConsistentIndex, batches[^1].ConsistentIndex);
            PutNumber(write, settings, MetaKeys.Term, batches[^1].Term);
        }

        return list.ToList();
    }

    private static WriteBucket OpenKeys(WriteTransaction write)
    {
        WriteBucket keys = write.CreateBucketIfMissing(StoreBuckets.Name(StoreBucket.Key));
        keys.FillPercent = KeyFillPercent;
        return keys;
    }

    private static void WriteRows(WriteTransaction write, PendingBatch batch, RowList.Editor list)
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
            list.Append(RowSummary.Of(row.Revision, row.IsDelete, row.Value.Length, write.LastAddedTerm));
        }
    }

    private static void WriteOperations(WriteTransaction write, SettingRows settings, PendingBatch batch)
    {
        foreach (PendingOperation operation in batch.Operations)
        {
            ReadOnlySpan<byte> key = batch.Arena.Span(operation.Key);
            settings.Write(write, operation.Bucket, key, batch.Arena.Span(operation.Value), operation.IsDelete);
        }
    }

    private static void Prune(WriteTransaction write, SettingRows settings, PrunedRows rows, RowList.Editor list)
    {
        WriteBucket keys = OpenKeys(write);
        uint before = write.RemovedRowSum;
        uint written = 0;
        Span<byte> key = stackalloc byte[Revision.DeletionBytes];
        foreach (RowSummary row in rows.Rows)
        {
            written = unchecked(written + row.Id.Checksum);
            int length = row.Revision.Encode(key, row.IsDelete);

            // A damaged branch can hide a row. If its tombstone went without it, the key would come back.
            if (!keys.Delete(key[..length]))
                throw DamagedRow.Of(rows.File.Pages.Path, StoreBucket.Key, key[..length], "a search misses the row");
        }

        list.Remove(rows.Rows);
        uint found = unchecked(write.RemovedRowSum - before);
        if (found != written)
        {
            write.CorrectRowSum(found, written);
            rows.OnDamage?.Invoke();
        }

        if (rows.Finished is not { } finished)
            return;
        int encoded = new Revision(finished, 0).Encode(key, isDelete: false);
        settings.Write(write, StoreBucket.Meta, MetaKeys.FinishedCompaction, key[..encoded], isDelete: false);
    }

    private static void PutNumber(WriteTransaction write, SettingRows settings, ReadOnlySpan<byte> key, ulong number)
    {
        Span<byte> value = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(value, number);
        settings.Write(write, StoreBucket.Meta, key, value, isDelete: false);
    }
}
