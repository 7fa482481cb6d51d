namespace Kv.Backup;

/// <summary>A volume or bucket. Objects appear whole or not at all, and are never replaced. Keys are paths without a
/// leading slash. Every failure is an <see cref="IOException"/> that names the object and the cause; a missing right
/// is a <see cref="StoreDeniedException"/>.</summary>
public interface IObjectStore : IDisposable
{
    /// <summary>False for a volume, which instead lets only one process at a time create an object.</summary>
    bool KeepsMetadata { get; }

    string UrlOf(string key);

    /// <summary>Lists the objects whose keys start with the prefix, without their metadata and locks.</summary>
    IAsyncEnumerable<StoredObject> ListAsync(string prefix, CancellationToken cancellationToken);

    /// <summary>Returns null if there is no such object.</summary>
    Task<StoredObject?> FindAsync(string key, CancellationToken cancellationToken);

    /// <summary>Reads an object that <see cref="FindAsync"/> returned.</summary>
    Task<Stream> OpenAsync(StoredObject stored, CancellationToken cancellationToken);

    /// <summary>Stores the content durably once it has ended. If reading it fails, that error is passed on and no
    /// object appears.</summary>
    /// <returns>False if the key exists. After an internal retry, the existing object may be this call's own.</returns>
    Task<bool> CreateAsync(
        string key, IReadOnlyDictionary<string, string> metadata, Stream content, CancellationToken cancellationToken);

    /// <summary>Deletes the version that <see cref="FindAsync"/> returned.</summary>
    /// <exception cref="ObjectLockedException">The bucket protects it.</exception>
    Task DeleteAsync(StoredObject stored, CancellationToken cancellationToken);

    /// <summary>Deletes the leftovers of interrupted attempts to create or delete the object, if permitted.</summary>
    Task CleanAsync(string key, CancellationToken cancellationToken);
}
