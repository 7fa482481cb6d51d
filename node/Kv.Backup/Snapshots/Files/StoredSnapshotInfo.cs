namespace Kv.Backup;

/// <summary>A stored snapshot and what is known about it.</summary>
/// <param name="OwnerUid">Null if another tool wrote the file, or copied it without its metadata.</param>
/// <param name="Label">Null if there is none that fits the file.</param>
public sealed record StoredSnapshotInfo(StoredObject File, string? OwnerUid, SnapshotLabel? Label);
