namespace Kv.Store;

/// <summary>Restores the key index, the revisions and the keys of leases from the database file.</summary>
internal static class StoreRestore
{
    /// <summary>Takes the index and attaches keys to their leases, which must already be loaded.</summary>
    public static RestoredKeys Run(IBucketReader buckets, StoreView view, ILeaseAttachments leases)
    {
        long scheduled = ReadRevision(buckets, MetaKeys.ScheduledCompaction);
        long finished = ReadRevision(buckets, MetaKeys.FinishedCompaction);
        IndexLoader loaded = view.Pages.File.Loaded ?? Load(view);
        view.Pages.File.Loaded = null;
        KeyIndex index = loaded.Finish(view);
        Attach(index, leases);
        return new RestoredKeys(
            index,
            Current: Math.Max(Math.Max(view.Pages.Rows.Last.Main, 1), Math.Max(scheduled, finished)),
            Compacted: Math.Max(scheduled, finished),
            scheduled > finished ? new CompactionJob(scheduled, finished, KeepsHash: false, Finished: null) : null);
    }

    // A read-only file is not read when it opens.
    private static IndexLoader Load(StoreView view)
    {
        var loader = new IndexLoader();
        view.Pages.Read.RunPass(new() { Loader = loader });
        view.Pages.Rows = view.Pages.File.Rows = loader.ListRows();
        return loader;
    }

    private static void Attach(KeyIndex index, ILeaseAttachments leases)
    {
        byte[] key = [];
        var scan = new IndexScan(KeyRange.All);
        while (index.MoveNext(ref scan, out IndexLeaf leaf, out int from, out int to))
        {
            for (int position = from; position < to; position++)
            {
                if (leaf.Slots[position] is not { IsLive: true, Lease: not 0 and long lease } || !leases.Exists(lease))
                    continue;
                int length = leaf.Keys.LengthOf(position);
                key = length <= key.Length ? key : new byte[length];
                leaf.Keys.CopyTo(position, key);
                leases.Attach(lease, key.AsSpan(0, length));
            }
        }

        scan.Dispose();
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
