namespace Kv.Backup;

/// <summary>The snapshot location holds a file or object that does not belong to this owner.</summary>
public sealed class ForeignSnapshotException(string message, string? ownerUid) : IOException(message)
{
    /// <summary>Null if the file has no owner.</summary>
    public string? Owner => ownerUid;

    /// <summary>Throws unless the location is empty or holds this owner's snapshot.</summary>
    public static void ThrowIfForeign(string location, StoredSnapshotInfo? info, string ownerUid)
    {
        if (info is null || info.OwnerUid == ownerUid)
            return;
        string finding = info.OwnerUid is null ? "has no owner label" : $"belongs to {info.OwnerUid}";
        throw new ForeignSnapshotException(
            $"{location} already exists and {finding}, so it was not overwritten or deleted. Choose another location.",
            info.OwnerUid);
    }
}
