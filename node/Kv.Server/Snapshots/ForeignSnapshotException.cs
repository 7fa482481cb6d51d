namespace Kv.Server.Snapshots;

/// <summary>Something stands at a place that its would-be owner did not put there.</summary>
internal sealed class ForeignSnapshotException(string location, string? ownerUid) : IOException(
    $"{location} already exists and " +
    (ownerUid is null ? "has no owner label" : $"belongs to {ownerUid}") +
    ", so it was not overwritten or deleted. Choose another location, or delete it manually.")
{
    /// <summary>Passes if nothing is there, or the owner's own.</summary>
    public static void ThrowIfForeign(string location, PlacedSnapshot? found, string ownerUid)
    {
        if (found is not null && found.OwnerUid != ownerUid)
            throw new ForeignSnapshotException(location, found.OwnerUid);
    }
}
