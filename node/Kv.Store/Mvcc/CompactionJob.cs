namespace Kv.Store;

/// <summary>A compaction that has been durably scheduled. <paramref name="Previous"/> is the revision of the previous
/// compaction. The job's hash is kept only if that compaction finished.</summary>
internal sealed record CompactionJob(long Revision, long Previous, bool KeepsHash, Action? Finished);
