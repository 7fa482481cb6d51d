namespace Kv.Backup;

/// <summary>Describes a database that was written for a <see cref="SnapshotRestore"/>.</summary>
/// <param name="Source">Null if the file has its source's size, and need not shrink.</param>
public sealed record ReplayedFile(SourceSize? Source)
{
    /// <summary>Null if the data directory need not record it.</summary>
    public RestoreOrigin? Origin { get; init; }

    /// <summary>Replaces the restore's options, if the IDs and the revision depend on what was replayed.</summary>
    public RestoreOptions? Options { get; init; }
}
