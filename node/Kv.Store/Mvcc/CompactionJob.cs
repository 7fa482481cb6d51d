namespace Kv.Store;

/// <summary>A compaction that has been durably scheduled. <paramref name="Previous"/> is the revision of the previous
/// compaction. <paramref name="KeepsHash"/> is false for a job that a restart has interrupted, because some of the rows
/// that its hash would cover may be gone.</summary>
internal sealed record CompactionJob(long Revision, long Previous, bool KeepsHash, Action? Finished);
