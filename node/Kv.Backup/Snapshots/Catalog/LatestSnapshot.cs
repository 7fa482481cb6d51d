namespace Kv.Backup;

/// <summary>The result of <c>snapshot latest</c>, printed as one line of JSON. The operator parses it.</summary>
/// <param name="Count">The number of snapshots.</param>
/// <param name="Location">The URL of the newest; null if there is none.</param>
/// <param name="Time">When the newest was written.</param>
public sealed record LatestSnapshot(int Count, string? Location, DateTime? Time)
{
    /// <summary>Searches a folder and its subfolders, without reading any label.</summary>
    /// <param name="before">Later snapshots are ignored; null for no limit.</param>
    public static async Task<LatestSnapshot> FindAsync(
        IObjectStore store, string folder, DateTimeOffset? before, CancellationToken cancellationToken)
    {
        var latest = new LatestSnapshot(0, null, null);
        await foreach (StoredObject found in store.ListAsync(folder, cancellationToken))
        {
            if (!SnapshotCatalog.IsSnapshot(found.Key) || found.Time >= before?.UtcDateTime)
                continue;
            latest = found.Time < latest.Time
                ? latest with { Count = latest.Count + 1 }
                : new LatestSnapshot(latest.Count + 1, store.UrlOf(found.Key), found.Time);
        }

        return latest;
    }
}
