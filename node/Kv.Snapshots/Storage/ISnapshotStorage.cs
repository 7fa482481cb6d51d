namespace Kv.Snapshots;

/// <summary>The storage for one snapshot: a file on a mounted volume or an S3 object. The snapshot appears atomically
/// and is labelled with its owner. The label protects other owners' snapshots from being overwritten or deleted, and
/// lets a retry see that an earlier attempt succeeded. All failures throw <see cref="IOException"/>.</summary>
public interface ISnapshotStorage : IDisposable
{
    /// <summary>The snapshot's URL.</summary>
    string Location { get; }

    /// <summary>Returns the stored snapshot's metadata, or null if there is no snapshot.</summary>
    Task<StoredSnapshotInfo?> FindAsync(CancellationToken cancellationToken);

    /// <summary>Opens the snapshot for reading. Throws <see cref="FileNotFoundException"/> if it does not exist.
    /// </summary>
    Task<Stream> ReadAsync(CancellationToken cancellationToken);

    /// <summary>Opens the temporary file for a new snapshot: a file that can be renamed into place if possible,
    /// otherwise <paramref name="scratchFile"/>. Check for an existing snapshot afterwards, because the file's previous
    /// holder may just have stored one.</summary>
    SnapshotDraft OpenDraft(string scratchFile);

    /// <summary>Stores a draft durably. If this owner's snapshot already exists, it is kept and nothing is written.
    /// </summary>
    /// <exception cref="ForeignSnapshotException">The location holds another owner's snapshot.</exception>
    Task PutAsync(SnapshotDraft draft, SnapshotLabel label, CancellationToken cancellationToken);

    /// <summary>Deletes this owner's snapshot and any leftovers of failed attempts. Succeeds if there is nothing to
    /// delete. Never deletes another owner's snapshot.</summary>
    Task DeleteAsync(string ownerUid, CancellationToken cancellationToken);
}
