namespace Kv.Store;

/// <summary>The space that a set of keys uses in the store. The size of a revision is that of its key and its value.
/// </summary>
/// <param name="Keys">The keys that exist.</param>
/// <param name="Bytes">The size of their latest revisions.</param>
/// <param name="OldRevisions">The earlier revisions and the deletions, which stay until a compaction.</param>
/// <param name="HistoryBytes">The size of the old revisions.</param>
public readonly record struct KeyUsage(long Keys, long Bytes, long OldRevisions, long HistoryBytes)
{
    public long StoredBytes => Bytes + HistoryBytes;

    public KeyUsage Plus(in KeyUsage other) => new(
        Keys + other.Keys, Bytes + other.Bytes, OldRevisions + other.OldRevisions, HistoryBytes + other.HistoryBytes);

    public KeyUsage Minus(in KeyUsage other) => new(
        Keys - other.Keys, Bytes - other.Bytes, OldRevisions - other.OldRevisions, HistoryBytes - other.HistoryBytes);
}
