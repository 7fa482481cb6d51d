namespace Kv.Store;

/// <summary>Compacted rows that wait to be deleted from the database file. In a compaction's last batch,
/// <paramref name="Finished"/> is the compaction revision. <paramref name="Committed"/> runs on the commit thread after
/// the deletion. The rows are ignored if a snapshot has replaced their file.</summary>
internal sealed record PrunedRows(
    StoreFile File, IReadOnlyList<(Revision Revision, bool IsDelete)> Rows, long? Finished, Action Committed)
{
    /// <summary>Shared by all batches of a compaction.</summary>
    public PrunedSum? Sum { get; init; }
}

/// <summary>The sum of the checksums of a compaction's rows.</summary>
/// <param name="Written">What the key index had for them.</param>
internal sealed record PrunedSum(uint Written)
{
    /// <summary>What the commit thread has found in the rows that it has deleted so far.</summary>
    public uint Found { get; set; }
}
