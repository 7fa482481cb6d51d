using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Kv.Backup;

namespace Kv.Node.Tests.Archives;

/// <summary>A bucket in memory, with a hook before and after each request.</summary>
internal sealed class MemoryStore(TimeProvider clock) : IObjectStore
{
    private readonly ConcurrentDictionary<string, (StoredObject Facts, byte[] Bytes)> _objects = new();

    /// <summary>Gets "list", "find", "read", "create", "created" or "delete", and the key. It may throw.</summary>
    public Action<string, string>? Asked { get; set; }

    /// <summary>Chooses the keys that a listing shows; null shows all.</summary>
    public Func<IEnumerable<string>, IEnumerable<string>>? Listed { get; set; }

    public bool KeepsMetadata => true;

    public IEnumerable<string> Keys => _objects.Keys.Order(StringComparer.Ordinal);

    public byte[] this[string key]
    {
        get => _objects[key].Bytes;
        set => _objects[key] = (new StoredObject(key, value.Length, clock.GetUtcNow().UtcDateTime), value);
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

    public Task<StoredObject?> FindAsync(string key, CancellationToken cancellationToken)
    {
        Asked?.Invoke("find", key);
        return Task.FromResult<StoredObject?>(_objects.GetValueOrDefault(key).Facts);
    }

    public Task<Stream> OpenAsync(StoredObject stored, CancellationToken cancellationToken)
    {
        Asked?.Invoke("read", stored.Key);
        return Task.FromResult<Stream>(new MemoryStream(this[stored.Key]));
    }

    public async Task<bool> CreateAsync(
        string key, IReadOnlyDictionary<string, string> metadata, Stream content, CancellationToken cancellationToken)
    {
        using var bytes = new MemoryStream();
        await content.CopyToAsync(bytes, cancellationToken);
        Asked?.Invoke("create", key);
        cancellationToken.ThrowIfCancellationRequested();
        var facts = new StoredObject(key, bytes.Length, clock.GetUtcNow().UtcDateTime) { Metadata = metadata };
        bool isCreated = _objects.TryAdd(key, (facts, bytes.ToArray()));
        Asked?.Invoke("created", key);
        return isCreated;
    }

    public Task DeleteAsync(StoredObject stored, CancellationToken cancellationToken)
    {
        Asked?.Invoke("delete", stored.Key);
        Remove(stored.Key);
        return Task.CompletedTask;
    }

    public Task CleanAsync(string key, CancellationToken cancellationToken) => Task.CompletedTask;

    public void Remove(string key) => _objects.TryRemove(key, out _);

    /// <summary>As a copy by another tool does.</summary>
    public void ForgetMetadata()
    {
        foreach ((string key, (StoredObject facts, byte[] bytes)) in _objects)
            _objects[key] = (facts with { Metadata = StoredObject.NoMetadata }, bytes);
    }

    public void Dispose()
    {
    }
}
