namespace Kv.Snapshots;

/// <summary>The metadata stored with a snapshot.</summary>
/// <param name="OwnerUid">The UID of the Kubernetes object that the snapshot was taken for.</param>
/// <param name="Sha256">The hash of the whole file, in lower-case hex.</param>
/// <param name="Revision">The snapshot's latest revision.</param>
/// <param name="Size">The size in bytes.</param>
public sealed record SnapshotLabel(string OwnerUid, string Sha256, long Revision, long Size);
