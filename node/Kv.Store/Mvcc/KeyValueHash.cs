namespace Kv.Store;

/// <summary>The hash of the keys at a revision. Two hashes are comparable only if they also have the same
/// <paramref name="CompactRevision"/> (-1 if never compacted).</summary>
public readonly record struct KeyValueHash(uint Hash, long CompactRevision, long Revision);
