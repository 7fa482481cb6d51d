namespace Kv.Store;

/// <summary>Compacted rows that wait to be deleted from the database file. In a compaction's last batch,
/// <paramref name="Finished"/> is the compaction revision. <paramref name="Committed"/> runs on the commit thread after
/// the deletion. The rows are ignored if a snapshot has replaced their file.</summary>
internal sealed record PrunedRows(StoreFile File, IReadOnlyList<RowSummary> Rows, long? Finished, Action Committed)
{
    /// <summary>Runs on the commit thread if the deleted rows did not match their checksums.</summary>
    public Action? OnDamage { get; init; }
}
