using Kv.Store;

namespace Kv.Server.Consensus;

/// <summary>Says whether the store is full, and whether room is about to be made. Thread-safe.</summary>
/// <param name="quotaBytes">Not positive if there is no quota.</param>
/// <param name="compactsBeforeFull">Whether the member deletes the oldest history by itself to make room.</param>
internal sealed class StoreRoom(StoreParts store, long quotaBytes, bool compactsBeforeFull)
{
    private const int OverdraftPart = 8;
    private const long OverdraftBytesMin = 32 << 20;

    public long QuotaBytes => quotaBytes;

    public bool CompactsBeforeFull => compactsBeforeFull;

    /// <inheritdoc cref="Backend.UsedBytes"/>
    public long UsedBytes => store.Backend.UsedBytes;

    // Free pages may be too scattered for a large value, or a snapshot may still read them. The file must then grow
    // although the data fits, and a limit keeps it from filling the volume.
    private long FileBytesMax => quotaBytes + Math.Max(quotaBytes / OverdraftPart, OverdraftBytesMin);

    public StoreSpace Measure() => new(quotaBytes, UsedBytes, store.Kv.Usage.OfPrefix([]));

    /// <summary>Whether a request of this cost must be refused with NOSPACE. In etcd, the size of the file decides
    /// that. A member that makes room by itself counts only the pages in use, and only if it cannot free enough.
    /// </summary>
    public bool IsFullFor(long cost)
    {
        long fileBytes = store.Backend.FileBytes;
        if (QuotaCost.Fits(cost, fileBytes, quotaBytes))
            return false;
        if (!compactsBeforeFull || !QuotaCost.Fits(cost, fileBytes, FileBytesMax))
            return true;

        // A compaction that ends between these two checks must not be missed by both.
        return !IsMakingRoomFor(cost, Measure()) && !QuotaCost.Fits(cost, store.Backend.InUseBytes, quotaBytes);
    }

    /// <summary>Whether a compaction is running, or this member will start one if a request of this cost waits.
    /// </summary>
    public bool IsMakingRoomFor(long cost, in StoreSpace space)
    {
        bool hasHistory = store.Kv.CurrentRevision > store.Kv.CompactRevision;
        return (compactsBeforeFull && hasHistory && space.CanFreeRoomFor(cost)) || !store.Kv.IsCompactionIdle;
    }
}
