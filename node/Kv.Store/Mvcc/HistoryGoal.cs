namespace Kv.Store;

/// <summary>How much a compaction should free.</summary>
/// <param name="Amount">The sum of the weights of the revisions to drop.</param>
/// <param name="RowWeight">The weight of a revision, apart from its key and value.</param>
/// <param name="ByteWeight">The weight of each byte of its key and value.</param>
public readonly record struct HistoryGoal(long Amount, int RowWeight, int ByteWeight)
{
    /// <summary>One revision can make much data obsolete at once, for example by deleting a prefix. Unless the goal is
    /// urgent, the search stops before such a revision, so that the data can still be read.</summary>
    public bool IsUrgent { get; init; }
}

/// <summary>A revision to compact to, and the weight of the revisions which that compaction drops.</summary>
public readonly record struct HistoryCut(long Revision, long Freed);
