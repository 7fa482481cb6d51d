using k8s.Models;

namespace Kv.Kubernetes;

/// <summary>A Kubernetes API client for types with a <see cref="KubernetesEntityAttribute"/>. A rejected request throws
/// <see cref="KubernetesException"/>. Network failures and timeouts throw <see cref="HttpRequestException"/>,
/// <see cref="IOException"/> or <see cref="TimeoutException"/>. A write without a response may have been applied, so
/// read the object before retrying.</summary>
public interface IKubernetesClient : IDisposable
{
    /// <summary>Reads an object from the API server. Returns null if the object does not exist.</summary>
    Task<TEntity?> GetAsync<TEntity>(
        string name,
        string? @namespace = null,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>;

    /// <summary>Sends one list request. If a limit is set, the result is one page.</summary>
    Task<KubernetesList<TEntity>> ListPageAsync<TEntity>(
        ListOptions options,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>;

    /// <summary>Streams changes until the server ends the watch.</summary>
    IAsyncEnumerable<(WatchEventType Type, TEntity Entity)> WatchAsync<TEntity>(
        WatchOptions options,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>;

    Task<TEntity> CreateAsync<TEntity>(
        TEntity entity,
        WriteOptions options,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>;

    /// <summary>Patches an object. A server-side apply patch also creates the object if it is missing.</summary>
    Task<TEntity> PatchAsync<TEntity>(
        string name,
        string? @namespace,
        V1Patch patch,
        WriteOptions options,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>;

    /// <summary>Deletes an object. Finalizers may delay its removal.</summary>
    /// <returns>False if the object did not exist.</returns>
    Task<bool> DeleteAsync<TEntity>(
        string name,
        string? @namespace,
        V1DeleteOptions options,
        CancellationToken cancellationToken = default)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>;
}
