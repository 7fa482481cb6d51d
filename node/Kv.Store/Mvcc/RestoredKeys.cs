namespace Kv.Store;

/// <summary>The key index and revisions loaded from a database file.</summary>
/// <param name="Unfinished">A compaction that was scheduled but did not finish.</param>
internal sealed record RestoredKeys(KeyIndex Index, long Current, long Compacted, CompactionJob? Unfinished);
