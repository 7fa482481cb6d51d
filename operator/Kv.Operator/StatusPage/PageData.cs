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

    /// <summary>The Kubernetes events that this process has recently published, the newest first.</summary>
    public IReadOnlyList<RecordedEvent> Events { get; init; } = [];

    /// <summary>Returns the samples of a cluster's size and writes from the last hour. Only the operator replica that
    /// holds the leader lease has samples.</summary>
    public Func<V1KvCluster, IReadOnlyList<ClusterSample>> History { get; init; } = _ => [];

    /// <summary>Returns the key prefixes that take the most space in a cluster. Only the operator replica that holds
    /// the leader lease knows them.</summary>
    public Func<V1KvCluster, IReadOnlyList<PrefixRow>> Prefixes { get; init; } = _ => [];

    /// <summary>The namespaces that the operator watches. An empty list means all namespaces.</summary>
    public IReadOnlyList<string> Namespaces { get; init; } = [];

    /// <summary>The kv-node version for clusters that do not specify a version.</summary>
    public string DefaultVersion { get; init; } = "";

    /// <summary>Whether this replica of the operator has won the leader election.</summary>
    public bool Leads { get; init; }

    /// <summary>Whether the informer caches have loaded their first lists. Until then, an empty list of clusters does
    /// not mean that there are no clusters.</summary>
    public bool AreCachesFilled { get; init; } = true;

    /// <summary>Why this operator process fails its liveness check, or null if the process is healthy.</summary>
    public string? Problem { get; init; }
}
