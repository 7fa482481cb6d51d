using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Reads a cluster's objects directly from the API server. The operator bases every action on these reads,
/// because a cache may be stale.</summary>
public sealed class LiveObjects(IKubernetesClient client) : IClusterObjects
{
    private const string DefaultClass = "storageclass.kubernetes.io/is-default-class";

    public Task<V1KvCluster?> FindAsync(string @namespace, string name, CancellationToken cancellationToken) =>
        client.GetAsync<V1KvCluster>(name, @namespace, cancellationToken);

    public async Task<IReadOnlyList<V1Pod>> PodsOfAsync(
        string @namespace, string cluster, CancellationToken cancellationToken) =>
        [.. await client.ListAsync<V1Pod>(@namespace, SelectorOf(cluster), cancellationToken)];

    public async Task<IReadOnlyList<V1PersistentVolumeClaim>> VolumesOfAsync(
        string @namespace, string cluster, CancellationToken cancellationToken) =>
        [.. await client.ListAsync<V1PersistentVolumeClaim>(@namespace, SelectorOf(cluster), cancellationToken)];

    public async Task<IReadOnlyList<V1KvRestore>> RestoresOfAsync(
        string @namespace, string cluster, CancellationToken cancellationToken) =>
    [
        .. (await client.ListAsync<V1KvRestore>(@namespace, cancellationToken: cancellationToken))
            .Where(each => each.Spec.Cluster == cluster),
    ];

    /// <summary>Always returns false. Only the implementation that uses caches notices a deleted Service, through its
    /// watch.</summary>
    public bool IsServiceGone(string @namespace, string name) => false;

    public bool IsBudgetGone(string @namespace, string name) => false;

    public k8s.IKubernetesObject<V1ObjectMeta>? FindCached(k8s.IKubernetesObject<V1ObjectMeta> desired) => null;

    /// <summary>Whether a storage class allows volume expansion. The result is null if the class does not exist, or if
    /// the operator may not read it.</summary>
    /// <param name="storageClass">The name of the class; null for the Kubernetes cluster's default class.</param>
    public async Task<bool?> CanGrowAsync(string? storageClass, CancellationToken cancellationToken)
    {
        try
        {
            V1StorageClass? existing = storageClass is null
                ? (await client.ListAsync<V1StorageClass>(cancellationToken: cancellationToken))
                    .FirstOrDefault(each => each.GetAnnotation(DefaultClass) == "true")
                : await client.GetAsync<V1StorageClass>(storageClass, cancellationToken: cancellationToken);
            return existing is null ? null : existing.AllowVolumeExpansion == true;
        }
        catch (KubernetesException exception) when (exception.IsForbidden)
        {
            return null;
        }
    }

    private static string SelectorOf(string cluster) => $"{Names.Cluster}={cluster}";
}
