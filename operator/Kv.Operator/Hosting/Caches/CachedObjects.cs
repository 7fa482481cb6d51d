using System.Collections.Concurrent;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Hosting;
using Kv.Kubernetes.Informers;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Hosting.Caches;

/// <summary>Reads objects from the informer caches, which saves API requests but may be slightly stale.</summary>
public sealed class CachedObjects : IClusterObjects
{
    private const string ByCluster = "cluster";

    /// <summary>How long the operator remembers whether a storage class allows volume expansion. Without that memory, a
    /// class that forbids a wanted expansion would be fetched from the API server on every reconcile.</summary>
    private static readonly TimeSpan ClassesKeptFor = TimeSpan.FromMinutes(1);

    private readonly Informer<V1KvCluster> _clusters;
    private readonly IIndexedCache<V1Pod> _pods;
    private readonly IIndexedCache<V1PersistentVolumeClaim> _volumes;
    private readonly Informer<V1Service> _services;
    private readonly Informer<V1PodDisruptionBudget> _budgets;
    private readonly Informer<V1KvRestore> _restores;
    private readonly IClusterObjects _live;
    private readonly TimeProvider _clock;
    private readonly ConcurrentDictionary<string, (bool? CanGrow, long At)> _classes = new();

    /// <summary>Registers the informers for KvClusters and their pods, claims, Services, PodDisruptionBudgets and
    /// KvRestores, with indexes that find those objects by cluster.</summary>
    /// <param name="runtime">Provides and starts the informers.</param>
    /// <param name="namespaces">The watched namespaces; empty for all.</param>
    /// <param name="live">Reads objects that are needed too rarely for an informer.</param>
    /// <param name="clock">The clock by which the remembered answers about storage classes expire.</param>
    public CachedObjects(
        OperatorRuntime runtime, IReadOnlyList<string> namespaces, IClusterObjects live, TimeProvider clock)
    {
        (_live, _clock) = (live, clock);
        Clusters = new InformerOptions { Namespaces = namespaces };
        Parts = Clusters with { LabelSelector = Names.Cluster };
        PresentParts = Parts with { MetadataOnly = true };
        Informer<V1Pod> pods = runtime.GetInformer<V1Pod>(Parts);
        Informer<V1PersistentVolumeClaim> volumes = runtime.GetInformer<V1PersistentVolumeClaim>(Parts);
        pods.AddIndex(ByCluster, pod => KeysOf(pod));
        volumes.AddIndex(ByCluster, claim => KeysOf(claim));
        (_pods, _volumes) = (pods, volumes);
        _clusters = runtime.GetInformer<V1KvCluster>(Clusters);
        _restores = runtime.GetInformer<V1KvRestore>(Clusters);
        _restores.AddIndex(ByCluster, restore => [KeyOf(restore.Namespace() ?? "", restore.Spec.Cluster)]);
        _services = runtime.GetInformer<V1Service>(PresentParts);
        _budgets = runtime.GetInformer<V1PodDisruptionBudget>(PresentParts);
    }

    /// <summary>The informer options that select the KvClusters and the KvRestores to watch.</summary>
    public InformerOptions Clusters { get; }

    /// <summary>The informer options that select the pods and claims of all clusters, by their cluster label.</summary>
    public InformerOptions Parts { get; }

    /// <summary>The informer options for Services and PodDisruptionBudgets. Only their metadata is cached, because the
    /// operator watches only whether they exist.</summary>
    public InformerOptions PresentParts { get; }

    /// <summary>Returns the key of the cluster that an object belongs to, or no key if the object has no cluster label.
    /// The label is used instead of the owner reference, because claims have no owner reference.</summary>
    public static IEnumerable<ObjectKey> ClusterOf<TEntity>(TEntity entity)
        where TEntity : k8s.IKubernetesObject<V1ObjectMeta> =>
        entity.GetLabel(Names.Cluster) is { } cluster ? [new ObjectKey(entity.Namespace(), cluster)] : [];

    public int CountClusters() => _clusters.Count;

    /// <summary>Whether a cluster's pass should go ahead of the periodic passes of healthy clusters, because the cached
    /// status or pods show a problem or an unfinished change, or because a restore is under way.</summary>
    public bool NeedsRepair(V1KvCluster cluster)
    {
        string key = KeyOf(cluster.Namespace() ?? "", cluster.Name());
        if (!_restores.ByIndex(ByCluster, key).All(RestoreReader.IsOver))
            return true;

        int readyPods = _pods.ByIndex(ByCluster, key).Count(pod =>
            pod.Status.Conditions?.Any(each => each is { Type: "Ready", Status: "True" }) == true);

        // These phases have no work to do: a standby only replays another cluster's backups, a hibernated cluster has
        // no pods, and a paused one is left alone. IsSettled is the same test for a running cluster.
        bool isIdleOnPurpose = cluster.Status is { Phase: "Standby" or "Hibernated" or "Paused" } &&
            !cluster.IsDegraded() && cluster.Status.ObservedGeneration == cluster.Generation();
        bool isAtRest = cluster.IsSettled() || isIdleOnPurpose;
        return !isAtRest || readyPods < cluster.Status.ReadyReplicas;
    }

    public Task<V1KvCluster?> FindAsync(string @namespace, string name, CancellationToken cancellationToken) =>
        Task.FromResult(
            _clusters.Get(new ObjectKey(@namespace, name)) is { } current ? KubernetesJson.Clone(current) : null);

    public Task<IReadOnlyList<V1Pod>> PodsOfAsync(
        string @namespace, string cluster, CancellationToken cancellationToken) =>
        Task.FromResult(_pods.ByIndex(ByCluster, KeyOf(@namespace, cluster)));

    public Task<IReadOnlyList<V1PersistentVolumeClaim>> VolumesOfAsync(
        string @namespace, string cluster, CancellationToken cancellationToken) =>
        Task.FromResult(_volumes.ByIndex(ByCluster, KeyOf(@namespace, cluster)));

    public Task<IReadOnlyList<V1KvRestore>> RestoresOfAsync(
        string @namespace, string cluster, CancellationToken cancellationToken) =>
        Task.FromResult(_restores.ByIndex(ByCluster, KeyOf(@namespace, cluster)));

    public bool IsServiceGone(string @namespace, string name) => _services.Get(new ObjectKey(@namespace, name)) is null;

    public bool IsBudgetGone(string @namespace, string name) => _budgets.Get(new ObjectKey(@namespace, name)) is null;

    public k8s.IKubernetesObject<V1ObjectMeta>? FindCached(k8s.IKubernetesObject<V1ObjectMeta> desired) =>
        desired switch
        {
            V1Service => _services.Get(ObjectKey.Of(desired)),
            V1PodDisruptionBudget => _budgets.Get(ObjectKey.Of(desired)),
            _ => null,
        };

    /// <summary>Whether a storage class allows volume expansion; null if that cannot be determined. The answer is
    /// remembered for a minute, to save requests to the API server.</summary>
    public async Task<bool?> CanGrowAsync(string? storageClass, CancellationToken cancellationToken)
    {
        string key = storageClass ?? "";
        bool isKnown = _classes.TryGetValue(key, out (bool? CanGrow, long At) known) &&
            _clock.GetElapsedTime(known.At) < ClassesKeptFor;
        if (isKnown)
            return known.CanGrow;
        bool? canGrow = await _live.CanGrowAsync(storageClass, cancellationToken);
        _classes[key] = (canGrow, _clock.GetTimestamp());
        return canGrow;
    }

    private static IEnumerable<string> KeysOf<TEntity>(TEntity entity)
        where TEntity : k8s.IKubernetesObject<V1ObjectMeta> =>
        ClusterOf(entity).Select(key => KeyOf(key.Namespace ?? "", key.Name));

    private static string KeyOf(string @namespace, string cluster) => $"{@namespace}/{cluster}";
}
