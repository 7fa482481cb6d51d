namespace Kv.Kubernetes.Informers;

/// <summary>A cache of the objects of one kind. It may be stale, so do not base destructive decisions on it. Cached
/// objects are shared and must not be modified; see <see cref="Json.KubernetesJson.Clone{T}"/>.</summary>
public interface IIndexedCache<TEntity>
{
    /// <summary>Completes when the cache is first filled.</summary>
    Task Synced { get; }

    TEntity? Get(ObjectKey key);

    IReadOnlyList<TEntity> List();

    /// <summary>Looks up a key in the named index.</summary>
    /// <exception cref="KeyNotFoundException">There is no such index.</exception>
    IReadOnlyList<TEntity> ByIndex(string index, string key);
}
