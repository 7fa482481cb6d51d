using Kv.Files;
using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>Computes the result of <c>Maintenance.Hash</c>: a checksum over the names and contents of all buckets. Keys
/// that normally differ between members are skipped.</summary>
public static class BackendHash
{
    /// <summary>Hashes what the backend has committed.</summary>
    public static uint Compute(Backend backend, CancellationToken cancellation = default)
    {
        StoreView view = backend.Hold();
        try
        {
            return Compute(view.Pages, cancellation);
        }
        finally
        {
            Backend.Release(view);
        }
    }

    private static uint Compute(PinnedPages pages, CancellationToken cancellation)
    {
        uint hash = 0;
        Cursor buckets = pages.Read.Root.OpenCursor();
        for (bool isThere = buckets.SeekFirst(); isThere; isThere = buckets.Next())
        {
            hash = Crc32C.Append(hash, buckets.Key);
            if (buckets.Key.SequenceEqual(StoreBuckets.Name(StoreBucket.Key)))
            {
                hash = FoundRows.List(pages, cancellation).AppendTo(hash, upTo: long.MaxValue, skipped: []);
                continue;
            }

            bool isMeta = buckets.Key.SequenceEqual(StoreBuckets.Name(StoreBucket.Meta));
            Cursor pairs = buckets.OpenBucket().OpenCursor();
            for (bool isPair = pairs.SeekFirst(); isPair; isPair = pairs.Next())
            {
                if (isMeta && IsMemberSpecific(pairs.Key))
                    continue;
                hash = Crc32C.Append(hash, pairs.Key);
                hash = Crc32C.Append(hash, pairs.Value);
            }
        }

        return hash;
    }

    private static bool IsMemberSpecific(ReadOnlySpan<byte> key) =>
        key.SequenceEqual(MetaKeys.ConsistentIndex) ||
        key.SequenceEqual(MetaKeys.Term) ||
        key.SequenceEqual(MetaKeys.StorageVersion);
}
