namespace Kv.Store;

/// <summary>Rebuilds the key index from the database file, in one pass over all rows in revision order.</summary>
internal static class StoreRestore
{
    /// <summary>Builds the index and attaches keys to their leases, which must already be loaded.</summary>
    public static RestoredKeys Run(IBucketReader buckets, StoreView view, ILeaseAttachments leases)
    {
        long scheduled = ReadRevision(buckets, MetaKeys.ScheduledCompaction);
        long finished = ReadRevision(buckets, MetaKeys.FinishedCompaction);
        var index = new KeyIndex();
        long last = Fill(index, view, leases);
        return new RestoredKeys(
            index,
            Current: Math.Max(Math.Max(last, 1), Math.Max(scheduled, finished)),
            Compacted: Math.Max(scheduled, finished),
            scheduled > finished ? new CompactionJob(scheduled, finished, KeepsHash: false, Finished: null) : null);
    }

    private static long Fill(KeyIndex index, StoreView view, ILeaseAttachments leases)
    {
        Revision? last = null;
        bool hasAttached = false;
        var cursor = new RowCursor(view, from: default);
        while (cursor.MoveNext())
        {
            if (cursor.Revision <= last || cursor.Revision.Sub > int.MaxValue)
                throw view.Damage(cursor.Revision, cursor.IsDelete, "the revision is out of order");
            last = cursor.Revision;
            if (!KeyValueView.TryRead(view.Read(cursor.Value), out KeyValueView row))
                throw view.Damage(cursor.Revision, cursor.IsDelete, "the value is not a valid KeyValue");

            var id = RowId.Of(cursor.Revision, cursor.IsDelete, view.Read(cursor.Value));
            if (cursor.IsDelete)
                index.Delete(row.Key, id);
            else
                index.Put(row.Key, new KeyState(id, row.Created, row.Version), row.Value.Length, row.Lease);

            // Revoking a lease deletes its keys in the same commit, so a row whose lease is missing is an old revision.
            if (row.Lease != 0 && !cursor.IsDelete && leases.Exists(row.Lease))
            {
                leases.Attach(row.Lease, row.Key);
                hasAttached = true;
            }
            else if (hasAttached)
            {
                leases.Detach(row.Key);
            }
        }

        return last?.Main ?? 0;
    }

    private static long ReadRevision(IBucketReader buckets, ReadOnlySpan<byte> key)
    {
        if (!buckets.TryGet(StoreBucket.Meta, key, out byte[] value))
            return -1;
        if (!Revision.TryDecode(value, out Revision revision, out _))
            throw buckets.Damage(StoreBucket.Meta, key, "the value is not a valid revision");
        return revision.Main;
    }
}
