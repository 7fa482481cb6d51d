using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;

namespace Kv.Operator.Clusters.Configuration;

/// <summary>Operator-wide settings that apply to all clusters.</summary>
public sealed record OperatorDefaults
{
    /// <summary>The default repository of the kv-node image. The name has no registry, so Kubernetes looks for it on
    /// Docker Hub, where the project publishes nothing.</summary>
    public const string UnpublishedRepository = "kvoperator/kv-node";

    /// <summary>The kv-node image without a tag. The version is used as the tag.</summary>
    public string ImageRepository { get; init; } = UnpublishedRepository;

    /// <summary>Whether nodes may pull images of <see cref="UnpublishedRepository"/>, or must already have them.
    /// </summary>
    public bool PullsDefaultImage { get; init; } = true;

    /// <summary>The pull secrets of clusters that name none. Each must exist in the cluster's namespace.</summary>
    public IReadOnlyList<string> ImagePullSecrets { get; init; } = [];

    /// <summary>The release or etcd version for new clusters that do not specify one.</summary>
    public string DefaultVersion { get; init; } = Releases.Current;

    /// <summary>The DNS suffix of Service names.</summary>
    public string ClusterDomain { get; init; } = "cluster.local";

    /// <summary>The host in the members' listen URLs. The default is all interfaces, because port forwarding connects
    /// to localhost. Use <c>$(POD_IP)</c> if pods share a network namespace.</summary>
    public string MemberAddress { get; init; } = "0.0.0.0";

    /// <summary>The networks in which etcd clusters can be adopted. If this is null, a KvCluster can adopt only an etcd
    /// in its own namespace.</summary>
    public AddressRanges? AdoptionRanges { get; init; }

    /// <summary>Whether a spec may ask for <see cref="HostAccess"/>.</summary>
    public bool AllowsHostAccess { get; init; }

    /// <summary>A hash of the API server's CA, which distinguishes the Kubernetes cluster that the operator runs in
    /// from other Kubernetes clusters.</summary>
    public string KubernetesId { get; init; } = "";

    /// <summary>The namespace of the operator's pods, which the members' NetworkPolicies must admit.</summary>
    public string OperatorNamespace { get; init; } = "kv-operator";

    public FleetPace Pace { get; init; } = FleetPace.Usual;
}
