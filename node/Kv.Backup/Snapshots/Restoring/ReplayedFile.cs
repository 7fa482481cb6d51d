namespace Kv.Backup;

/// <summary>Describes a database that was written for a <see cref="SnapshotRestore"/>.</summary>
/// <param name="SkippedRevisions">How many revisions to skip before the bump.</param>
/// <param name="Source">Null if the file has its source's size, and need not shrink.</param>
public sealed record ReplayedFile(long SkippedRevisions, SourceSize? Source)
{
    /// <summary>Null if the data directory need not record it.</summary>
    public RestoreOrigin? Origin { get; init; }
}
