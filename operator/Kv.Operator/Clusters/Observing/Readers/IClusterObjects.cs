using k8s.Models;
using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Reads a cluster's Kubernetes objects, either from a cache, which may be stale, or from the API server.
/// </summary>
public interface IClusterObjects
{
    Task<V1KvCluster?> FindAsync(string @namespace, string name, CancellationToken cancellationToken);

    Task<IReadOnlyList<V1Pod>> PodsOfAsync(string @namespace, string cluster, CancellationToken cancellationToken);

    Task<IReadOnlyList<V1PersistentVolumeClaim>> VolumesOfAsync(
        string @namespace, string cluster, CancellationToken cancellationToken);

    /// <summary>Lists the KvRestores of a cluster. The list is empty if their CRD is not installed, or if the operator
    /// may not list them.</summary>
    Task<IReadOnlyList<V1KvRestore>> RestoresOfAsync(
        string @namespace, string cluster, CancellationToken cancellationToken);

    /// <summary>Whether the operator's Service with this name is known to be missing.</summary>
    bool IsServiceGone(string @namespace, string name);

    /// <summary>Whether the operator's PodDisruptionBudget with this name is known to be missing.</summary>
    bool IsBudgetGone(string @namespace, string name);

    /// <summary>Returns the cached Service or PodDisruptionBudget with the name of the given object, or null if no
    /// cache has it. The result has only metadata.</summary>
    k8s.IKubernetesObject<V1ObjectMeta>? FindCached(k8s.IKubernetesObject<V1ObjectMeta> desired);

    /// <summary>Whether a storage class allows volume expansion. The result is null if the class does not exist, or if
    /// the operator may not read it.</summary>
    Task<bool?> CanGrowAsync(string? storageClass, CancellationToken cancellationToken);
}
