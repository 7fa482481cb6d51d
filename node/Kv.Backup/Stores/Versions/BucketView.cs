using System.Runtime.CompilerServices;

namespace Kv.Backup;

/// <summary>A bucket as a restore reads it. Our files are written once, so a second version is evidence that another
/// client has changed one. A view of the present reports such changes, and its readers refuse the files. A view of the
/// past serves the versions of its time, and only warns of earlier changes, because a person has chosen that time.
/// Thread-safe.</summary>
/// <param name="asOf">Null for the present.</param>
public sealed class BucketView(IVersionedStore store, DateTime? asOf) : IObjectStore
{
    private readonly HistoryLookup _histories = new(store, asOf);
    private readonly Lock _lock = new();
    private volatile FileChange? _earliest;
    private volatile IOException? _listingFailure;
    private volatile string? _unlisted;
    private volatile bool _hasVersions;

    public bool KeepsMetadata => store.KeepsMetadata;

    public bool IsOfPast => asOf is not null;

    /// <summary>What the user must know about the files that were looked up so far; null if there is nothing.</summary>
    public string? Warning => _hasVersions && (_listingFailure?.Message ?? _unlisted) is { } cause
        ? $"Replaced or hidden files could not be detected: {cause}. {Advice}".TrimEnd()
        : Advice;

    /// <summary>A message that names the earliest change to any file that was looked up so far, and says how to read
    /// the version before that change. It is null if no such change was found.</summary>
    public string? Advice => _earliest is { } change
        ? $"{UrlOf(change.Key)} {change.Finding}, and the bucket has an earlier version. To read that, set "
            + "--bucket-as-of, or bucketAsOf in a manifest, to a time before the change."
        : null;

    public string UrlOf(string key) => store.UrlOf(key);

    public IAsyncEnumerable<StoredObject> ListAsync(string prefix, CancellationToken cancellationToken) =>
        asOf is null ? store.ListAsync(prefix, cancellationToken) : ListPastAsync(prefix, cancellationToken);

    public Task<StoredObject?> FindAsync(string key, CancellationToken cancellationToken) =>
        asOf is null ? FindPresentAsync(key, cancellationToken) : FindPastAsync(key, cancellationToken);

    public Task<Stream> OpenAsync(StoredObject stored, CancellationToken cancellationToken) =>
        store.OpenAsync(stored, cancellationToken);

    /// <summary>Finds the last written of the changed files that matter to the caller, and notes it for the warning.
    /// </summary>
    /// <returns>Null if there is none, if versions cannot be listed, or in a view of the past.</returns>
    public async Task<FileChange?> FindChangeAsync(
        string prefix, Func<FileChange, bool> matters, CancellationToken cancellationToken)
    {
        FileChange? newest = null;
        await TryListAsync(async () =>
        {
            await foreach (FileHistory history in FileHistory.ListAsync(store, prefix, asOf, cancellationToken))
            {
                if (history.Change is { } change && matters(change))
                    newest = change.Written < newest?.Written ? newest : change;
            }
        });
        Note(newest);
        return asOf is null ? newest : null;
    }

    /// <summary>MinIO lists nothing in a folder while any version of a file has the folder's name. That hides the past
    /// too, whenever the file was written.</summary>
    /// <param name="folder">Its key, without the last slash.</param>
    public async Task<bool> IsShadowedAsync(string folder, CancellationToken token)
    {
        bool isShadowed = false;
        await TryListAsync(async () =>
        {
            ObjectVersion? first = await store.ListVersionsAsync(folder, token).FirstOrDefaultAsync(token);
            if (first is { Id: not null } && first.Key == folder)
                isShadowed = !await store.ListVersionsAsync($"{folder}/", token).AnyAsync(token);
        });
        return isShadowed;
    }

    public Task<bool> CreateAsync(
        string key,
        IReadOnlyDictionary<string, string> metadata,
        Stream content,
        CancellationToken cancellationToken) => throw ReadOnly();

    public Task DeleteAsync(StoredObject stored, CancellationToken cancellationToken) => throw ReadOnly();

    public Task CleanAsync(string key, CancellationToken cancellationToken) => throw ReadOnly();

    public void Dispose()
    {
        // The caller owns the store.
    }

    private static NotSupportedException ReadOnly() => new("A view of a bucket is read-only.");

    private async Task<StoredObject?> FindPresentAsync(string key, CancellationToken token)
    {
        StoredObject? found = await store.FindAsync(key, token);
        if (found is { Version: null })
            return found;
        if (found is not null)
            _hasVersions = true;
        FileHistory? history = _histories.FindCached(key);
        if (history is null || history.Visible?.Id != found?.Version)
            await TryListAsync(async () => history = await _histories.ReadAsync(key, token));
        Note(history?.Change);
        if (found is not null && history is { Visible: null, Change: null })
            _unlisted = $"the bucket lists no version of {UrlOf(key)}";

        // Retention may have hidden the file since it was found.
        return found is not null && history?.Change is { IsHidden: false } change
            ? found with { Change = change }
            : found;
    }

    private async Task<StoredObject?> FindPastAsync(string key, CancellationToken token)
    {
        FileHistory history = _histories.FindCached(key) ?? await _histories.ReadAsync(key, token);
        Note(history.Change);
        if (VersionOf(history) is not { } version)
            return null;
        return await store.FindVersionAsync(version, token)
            ?? throw new IOException($"the bucket lists the version {version.Id} of {UrlOf(key)}, but lacks it");
    }

    private async IAsyncEnumerable<StoredObject> ListPastAsync(
        string prefix, [EnumeratorCancellation] CancellationToken token)
    {
        await foreach (FileHistory history in FileHistory.ListAsync(store, prefix, asOf, token))
        {
            if (VersionOf(history) is { } version)
                yield return new StoredObject(version.Key, version.Size, version.Time);
        }
    }

    private ObjectVersion? VersionOf(FileHistory history) => history is { Visible: null, IsPastUnknown: true }
        ? throw new IOException(
            $"the bucket cannot be read as of that time: it kept no versions when {UrlOf(history.Key)} was written")
        : history.Visible;

    // The present can be read without versions. Services that lack them fail in many ways, so any failure counts.
    private async Task TryListAsync(Func<Task> list)
    {
        try
        {
            if (_listingFailure is null)
                await list();
        }
        catch (IOException fault) when (asOf is null)
        {
            _listingFailure = fault;
        }
    }

    private void Note(FileChange? change)
    {
        lock (_lock)
        {
            if (_earliest is null || change?.Time < _earliest.Time)
                _earliest = change;
        }
    }
}
