using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Kv.Backup;

namespace Kv.Node.Tests.Archives;

/// <summary>A bucket in memory, with a hook before and after each request.</summary>
internal sealed class MemoryStore(TimeProvider clock) : IVersionedStore
{
    private readonly ConcurrentDictionary<string, (StoredObject Facts, byte[] Bytes)> _objects = new();

    /// <summary>Oldest first. A delete marker has no bytes.</summary>
    private readonly List<(StoredObject Facts, byte[]? Bytes)> _versions = [];

    private int _lastVersion;

    /// <summary>Set it before the first write.</summary>
    public bool KeepsVersions { get; set; }

    /// <summary>Gets "list", "versions", "find", "read", "create", "created" or "delete", and the key. It may throw.
    /// </summary>
    public Action<string, string>? Asked { get; set; }

    /// <summary>Chooses the keys that a listing shows; null shows all.</summary>
    public Func<IEnumerable<string>, IEnumerable<string>>? Listed { get; set; }

    /// <summary>Returns the refusal for a file that may not be deleted yet, and null for any other.</summary>
    public Func<StoredObject, IOException?>? Locks { get; set; }

    public bool KeepsMetadata => true;

    public IEnumerable<string> Keys => _objects.Keys.Order(StringComparer.Ordinal);

    public byte[] this[string key]
    {
        get => _objects[key].Bytes;
        set => _objects[key] = (Keep(Describe(key, value.Length), value), value);
    }

    public string UrlOf(string key) => $"memory://{key}";

    public async IAsyncEnumerable<StoredObject> ListAsync(
        string prefix, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        Asked?.Invoke("list", prefix);
        IEnumerable<string> keys = await Task.FromResult(Listed?.Invoke(Keys) ?? Keys);
        foreach (string key in keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal)))
            yield return _objects[key].Facts;
    }

    public IAsyncEnumerable<ObjectVersion> ListVersionsAsync(string prefix, CancellationToken cancellationToken)
    {
        Asked?.Invoke("versions", prefix);
        var all = KeepsVersions ? _versions : _objects.Values.Select(each => (each.Facts, Bytes: (byte[]?)each.Bytes));
        return all.Reverse().Where(each => each.Facts.Key.StartsWith(prefix, StringComparison.Ordinal))
            .GroupBy(each => each.Facts.Key)
            .Where(file => Listed?.Invoke([file.Key]).Any() != false)
            .SelectMany(file => file.Select((each, age) =>
                new ObjectVersion(file.Key, each.Facts.Version, each.Facts.Size, each.Facts.Time)
                {
                    IsCurrent = age == 0,
                    IsDeleteMarker = each.Bytes is null,
                    Digest = Convert.ToHexString(SHA256.HashData(each.Bytes ?? [])),
                }))
            .ToAsyncEnumerable();
    }

    public Task<StoredObject?> FindVersionAsync(ObjectVersion version, CancellationToken cancellationToken) =>
        Task.FromResult<StoredObject?>(VersionOf(version.Id).Facts with { IsPinned = true });

    public Task<StoredObject?> FindAsync(string key, CancellationToken cancellationToken)
    {
        Asked?.Invoke("find", key);
        return Task.FromResult<StoredObject?>(_objects.GetValueOrDefault(key).Facts);
    }

    public Task<Stream> OpenAsync(StoredObject stored, CancellationToken cancellationToken)
    {
        Asked?.Invoke("read", stored.Key);
        byte[] bytes = stored.IsPinned ? VersionOf(stored.Version).Bytes! : this[stored.Key];
        return Task.FromResult<Stream>(new MemoryStream(bytes));
    }

    public async Task<bool> CreateAsync(
        string key, IReadOnlyDictionary<string, string> metadata, Stream content, CancellationToken cancellationToken)
    {
        using var bytes = new MemoryStream();
        await content.CopyToAsync(bytes, cancellationToken);
        Asked?.Invoke("create", key);
        cancellationToken.ThrowIfCancellationRequested();
        StoredObject facts = Describe(key, bytes.Length) with { Metadata = metadata };
        bool isCreated = _objects.TryAdd(key, (facts, bytes.ToArray()));
        if (isCreated)
            Keep(facts, bytes.ToArray());
        Asked?.Invoke("created", key);
        return isCreated;
    }

    public Task DeleteAsync(StoredObject stored, CancellationToken cancellationToken)
    {
        Asked?.Invoke("delete", stored.Key);
        if (Locks?.Invoke(stored) is { } refusal)
            throw refusal;
        Remove(stored.Key);
        return Task.CompletedTask;
    }

    public Task CleanAsync(string key, CancellationToken cancellationToken) => Task.CompletedTask;

    public void Remove(string key)
    {
        if (_objects.TryRemove(key, out _))
            Keep(Describe(key, size: 0), bytes: null);
    }

    /// <summary>Deletes a key's newest version for good.</summary>
    public void Revert(string key)
    {
        _versions.RemoveAt(_versions.FindLastIndex(each => each.Facts.Key == key));
        (StoredObject facts, byte[]? bytes) = _versions.FindLast(each => each.Facts.Key == key);
        _objects[key] = (facts, bytes!);
    }

    /// <summary>As a copy by another tool does.</summary>
    public void ForgetMetadata()
    {
        foreach ((string key, (StoredObject facts, byte[] bytes)) in _objects)
            _objects[key] = (facts with { Metadata = StoredObject.NoMetadata }, bytes);
    }

    public void Dispose()
    {
    }

    private StoredObject Describe(string key, long size) =>
        new(key, size, clock.GetUtcNow().UtcDateTime) { Version = KeepsVersions ? $"{++_lastVersion}" : null };

    private StoredObject Keep(StoredObject facts, byte[]? bytes)
    {
        if (KeepsVersions)
            _versions.Add((facts, bytes));
        return facts;
    }

    private (StoredObject Facts, byte[]? Bytes) VersionOf(string? id) =>
        _versions.Single(each => each.Facts.Version == id);
}
