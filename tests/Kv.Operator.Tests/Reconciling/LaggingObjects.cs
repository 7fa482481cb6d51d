using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Observing.Readers;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A simulated informer cache. It trails the API's change journal, stops while its watch is disconnected, and
/// catches up on a relist, as after a 410.</summary>
public sealed class LaggingObjects(MemoryApi api) : IClusterObjects
{
    private readonly SortedDictionary<string, object> _objects = [with(StringComparer.Ordinal)];
    private readonly LiveObjects _live = new(api);
    private int _seen;
    private int _arrived;
    private int _underWay;

    /// <summary>The maximum lag in events. Changes from before the previous tick have always arrived.</summary>
    public int Lag { get; set; }

    /// <summary>Whether the watch is disconnected.</summary>
    public bool IsCut { get; set; }

    /// <summary>The number of reads that returned stale state.</summary>
    public int StaleReads { get; private set; }

    /// <summary>Called once per simulation tick.</summary>
    public void Tick() => (_arrived, _underWay) = (_underWay, api.Journal.Count);

    public void Relist() => Follow(api.Journal.Count);

    public Task<V1KvCluster?> FindAsync(string @namespace, string name, CancellationToken cancellationToken) =>
        Task.FromResult(
            All<V1KvCluster>().Where(cluster => cluster.Name() == name).Select(api.CopyOf).FirstOrDefault());

    public Task<IReadOnlyList<V1Pod>> PodsOfAsync(
        string @namespace, string cluster, CancellationToken cancellationToken) =>
        OfAsync<V1Pod>(cluster);

    public Task<IReadOnlyList<V1PersistentVolumeClaim>> VolumesOfAsync(
        string @namespace,
        string cluster,
        CancellationToken cancellationToken) => OfAsync<V1PersistentVolumeClaim>(cluster);

    public Task<IReadOnlyList<V1KvRestore>> RestoresOfAsync(
        string @namespace, string cluster, CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<V1KvRestore>>([.. All<V1KvRestore>().Select(api.CopyOf)]);

    public bool IsServiceGone(string @namespace, string name) => !All<V1Service>().Exists(each => each.Name() == name);

    public bool IsBudgetGone(string @namespace, string name) =>
        !All<V1PodDisruptionBudget>().Exists(each => each.Name() == name);

    public k8s.IKubernetesObject<V1ObjectMeta>? FindCached(k8s.IKubernetesObject<V1ObjectMeta> desired) =>
        desired switch
        {
            V1Service => All<V1Service>().Find(each => each.Name() == desired.Name()),
            V1PodDisruptionBudget => All<V1PodDisruptionBudget>().Find(each => each.Name() == desired.Name()),
            _ => null,
        };

    public Task<bool?> CanGrowAsync(string? storageClass, CancellationToken cancellationToken) =>
        _live.CanGrowAsync(storageClass, cancellationToken);

    private Task<IReadOnlyList<TEntity>> OfAsync<TEntity>(string cluster)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        Task.FromResult<IReadOnlyList<TEntity>>(
            [.. All<TEntity>().Where(entity => entity.GetLabel(Names.Cluster) == cluster).Select(api.CopyOf)]);

    private List<TEntity> All<TEntity>()
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        if (!IsCut)
            Follow(Math.Max(_arrived, api.Journal.Count - Lag));
        if (_seen < api.Journal.Count)
            StaleReads++;
        return [.. _objects.Values.OfType<TEntity>()];
    }

    private void Follow(int end)
    {
        for (; _seen < end; _seen++)
        {
            (string key, object? entity) = api.Journal[_seen];
            if (entity is null)
                _objects.Remove(key);
            else
                _objects[key] = entity;
        }
    }
}
