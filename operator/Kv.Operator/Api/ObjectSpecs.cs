using System.ComponentModel;
using Kv.Kubernetes;
using Kv.Kubernetes.Crds;

namespace Kv.Operator.Api;

public sealed class PodMetadataSpec : ApiModel
{
    [ItemsMaximum(32)]
    [Description("Labels to add to the member pods, in addition to those the operator sets.")]
    public IDictionary<string, string>? Labels { get; set; }

    [ItemsMaximum(32)]
    [Description("Annotations to add to the member pods, in addition to those the operator sets.")]
    public IDictionary<string, string>? Annotations { get; set; }
}

public sealed class ClientServiceSpec : ApiModel
{
    [Default]
    [Description("Type of the client Service.")]
    public ServiceKind Type { get; set; } = ServiceKind.ClusterIP;

    [ItemsMaximum(32)]
    [Description("Annotations to add to the client Service, for example to configure a load balancer.")]
    public IDictionary<string, string>? Annotations { get; set; }
}

public enum ServiceKind
{
    ClusterIP,
    NodePort,
    LoadBalancer,
}

public sealed class NetworkPolicySpec : ApiModel
{
    [Default]
    [Description(
        "If true, the operator creates a NetworkPolicy that lets only this cluster's members reach the peer port. " +
        "The client and metrics ports stay open to all sources.")]
    public bool Enabled { get; set; }
}

public sealed class DisruptionSpec : ApiModel
{
    [Default]
    [Description("If true, the operator creates a PodDisruptionBudget that blocks evictions that would break quorum.")]
    public bool Enabled { get; set; } = true;

    [Default]
    [Description(
        "If true, the pod of a single-member cluster can be evicted. Eviction causes downtime but no data loss.")]
    public bool AllowSingleMemberEviction { get; set; } = true;
}
