namespace Kv.Backup;

/// <summary>An opened snapshot for a <see cref="SnapshotRestore"/>.</summary>
/// <param name="Name">The name in messages.</param>
/// <param name="Content">The file as it is stored.</param>
/// <param name="Bytes">The size after decoding, or the stored size if that is not known.</param>
/// <param name="Sha256">The expected hash of the stored file, in lower-case hex; empty to skip the check.</param>
public sealed record SnapshotSource(string Name, Stream Content, long Bytes, string Sha256)
{
    /// <summary>The cluster of which the snapshot was taken; null if the snapshot's label does not name it.</summary>
    public DataLink? Link { get; init; }
}
