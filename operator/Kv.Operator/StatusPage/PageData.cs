using Kv.Kubernetes.Events;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Observing.Trends;
using Kvoperator;

namespace Kv.Operator.StatusPage;

/// <summary>The data shown on the status page. The objects are shared with the informer caches and must not be
/// modified.</summary>
public sealed record PageData
{
    public IReadOnlyList<V1KvCluster> Clusters { get; init; } = [];

    public IReadOnlyList<V1KvSnapshot> Snapshots { get; init; } = [];

    /// <summary>Newest first.</summary>
    public IReadOnlyList<RecordedEvent> Events { get; init; } = [];

    /// <summary>A cluster's last hour. Only the leader has it.</summary>
    public Func<V1KvCluster, IReadOnlyList<ClusterSample>> History { get; init; } = _ => [];

    /// <summary>A cluster's largest prefixes. Only the leader has them.</summary>
    public Func<V1KvCluster, IReadOnlyList<PrefixRow>> Prefixes { get; init; } = _ => [];

    /// <summary>The watched namespaces; empty for all.</summary>
    public IReadOnlyList<string> Namespaces { get; init; } = [];

    /// <summary>The version for clusters that do not specify one.</summary>
    public string DefaultVersion { get; init; } = "";

    /// <summary>Whether this replica is the leader.</summary>
    public bool Leads { get; init; }

    /// <summary>False until the caches have synced.</summary>
    public bool AreCachesFilled { get; init; } = true;

    /// <summary>This process's health problem; null if it is healthy.</summary>
    public string? Problem { get; init; }
}
