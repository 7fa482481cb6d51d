namespace Kv.Snapshots;

/// <summary>The metadata of a stored snapshot.</summary>
/// <param name="Size">The size in bytes.</param>
/// <param name="OwnerUid">This and the following values are null if there is no label, which means that
/// <see cref="ISnapshotStorage.PutAsync"/> did not store the file.</param>
/// <param name="Sha256">The hash of the whole file when it was written, in lower-case hex.</param>
public sealed record StoredSnapshotInfo(long Size, string? OwnerUid, string? Sha256, long? Revision)
{
    internal static StoredSnapshotInfo Of(long size, SnapshotLabel? label) =>
        new(size, label?.OwnerUid, label?.Sha256, label?.Revision);
}
