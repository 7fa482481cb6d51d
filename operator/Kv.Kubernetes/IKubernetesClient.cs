using Kv.Kubernetes.Models;

namespace Kv.Kubernetes;

/// <summary>A Kubernetes API client for types with a <see cref="KubernetesEntityAttribute"/>. A rejected request throws
/// <see cref="KubernetesException"/>. Network failures and timeouts throw <see cref="HttpRequestException"/>,
/// <see cref="IOException"/> or <see cref="TimeoutException"/>. A write without a response may have been applied, so
/// read the object before retrying.</summary>
public interface IKubernetesClient : IDisposable
{
    Uri BaseUri { get; }

    /// <summary>The namespace from the client configuration.</summary>
    string GetCurrentNamespace();

    /// <summary>Returns null if the object does not exist.</summary>
    Task<TEntity?> GetAsync<TEntity>(
        string name,
        string? @namespace = null,
        CancellationToken cancellationToken = default)
        where TEntity : class, IKubernetesObject<V1ObjectMeta>;

    /// <summary>Sends one list request. If a limit is set, the result is one page.</summary>
    Task<KubernetesList<TEntity>> ListPageAsync<TEntity>(
        ListOptions options,
        CancellationToken cancellationToken = default)
        where TEntity : class, IKubernetesObject<V1ObjectMeta>;

    /// <summary>Streams changes until the server ends the watch.</summary>
    IAsyncEnumerable<(WatchEventType Type, TEntity Entity)> WatchAsync<TEntity>(
        WatchOptions options,
        CancellationToken cancellationToken = default)
        where TEntity : class, IKubernetesObject<V1ObjectMeta>;

    Task<TEntity> CreateAsync<TEntity>(
        TEntity entity,
        WriteOptions options,
        CancellationToken cancellationToken = default)
        where TEntity : class, IKubernetesObject<V1ObjectMeta>;

    /// <summary>Replaces the object or a subresource. If the entity has a resource version, it must still be current.
    /// </summary>
    Task<TEntity> UpdateAsync<TEntity>(
        TEntity entity,
        WriteOptions options,
        CancellationToken cancellationToken = default)
        where TEntity : class, IKubernetesObject<V1ObjectMeta>;

    /// <summary>Patches an object. An apply patch creates it if it is missing.</summary>
    Task<TEntity> PatchAsync<TEntity>(
        string name,
        string? @namespace,
        V1Patch patch,
        WriteOptions options,
        CancellationToken cancellationToken = default)
        where TEntity : class, IKubernetesObject<V1ObjectMeta>;

    /// <summary>Deletes an object. Finalizers may delay its removal.</summary>
    /// <returns>False if the object did not exist.</returns>
    Task<bool> DeleteAsync<TEntity>(
        string name,
        string? @namespace,
        V1DeleteOptions options,
        CancellationToken cancellationToken = default)
        where TEntity : class, IKubernetesObject<V1ObjectMeta>;

    /// <summary>Reads the desired and actual replica counts from the scale subresource.</summary>
    Task<V1Scale> GetScaleAsync<TEntity>(
        string name,
        string? @namespace,
        CancellationToken cancellationToken = default)
        where TEntity : class, IKubernetesObject<V1ObjectMeta>;

    Task<V1Scale> UpdateScaleAsync<TEntity>(V1Scale scale, CancellationToken cancellationToken = default)
        where TEntity : class, IKubernetesObject<V1ObjectMeta>;

    /// <summary>Opens a container's log. The caller must dispose the stream.</summary>
    Task<Stream> ReadLogAsync(
        string pod,
        string @namespace,
        PodLogOptions options,
        CancellationToken cancellationToken = default);

    /// <summary>Evicts a pod. Fails with 429 if a PodDisruptionBudget forbids it.</summary>
    Task EvictAsync(V1Eviction eviction, CancellationToken cancellationToken = default);

    /// <summary>Whether the server serves this kind and version; false if its CRD is not installed.</summary>
    Task<bool> IsServedAsync<TEntity>(CancellationToken cancellationToken = default)
        where TEntity : class, IKubernetesObject<V1ObjectMeta>;
}
