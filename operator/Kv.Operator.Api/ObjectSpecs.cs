using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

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

    [Description(
        "Set it to PreferDualStack or RequireDualStack for an IPv4 and an IPv6 address. If unset, the Service has " +
        "one address, of the Kubernetes cluster's first family.")]
    public IpFamilyPolicy? IpFamilyPolicy { get; set; }

    [ItemsMaximum(32)]
    [Description("Annotations to add to the client Service, for example to configure a load balancer.")]
    public IDictionary<string, string>? Annotations { get; set; }

    [ItemsMaximum(8)]
    [ItemPattern(Patterns.ClusterName, 63)]
    [Description(
        "Names of more Services that lead to the members, such as that of an adopted etcd. One that already exists " +
        "keeps its address, and needs the annotation kvoperator.io/hand-over-to with the cluster's name.")]
    public IList<string>? Aliases { get; set; }
}

public enum IpFamilyPolicy
{
    SingleStack,
    PreferDualStack,
    RequireDualStack,
}

public enum ServiceKind
{
    ClusterIP,
    NodePort,
    LoadBalancer,
}

public sealed class NetworkPolicySpec : ApiModel
{
    [Description(
        "If true, the operator creates a NetworkPolicy that lets only this cluster's members reach the peer port. " +
        "If unset, it stays as it is, and a new cluster gets a policy only if you list sources.")]
    public bool? Enabled { get; set; }

    [ItemsMaximum(32)]
    [Description(
        "Sources that can reach the client port, besides the members, the operator and snapshot Jobs. If unset, an " +
        "existing policy keeps its list, and a new policy admits all sources.")]
    public IList<NetworkSource>? ClientsFrom { get; set; }

    [ItemsMaximum(32)]
    [Description(
        "Sources that can reach the metrics port, besides the members and the operator. If unset, an existing " +
        "policy keeps its list, and a new policy admits all sources.")]
    public IList<NetworkSource>? MetricsFrom { get; set; }

    [ItemsMaximum(32)]
    [Description("Sources that can reach the peer port, besides the members. Use it for a move from or to etcd.")]
    public IList<NetworkSource>? PeersFrom { get; set; }
}

[ValidationRule(
    "has(self.cidr) != (has(self.namespaceName) || has(self.podLabels))",
    "a source in spec.networkPolicy needs either cidr, or one or both of namespaceName and podLabels")]
public sealed class NetworkSource : ApiModel
{
    [Pattern(Patterns.ObjectName)]
    [Length(1, 63)]
    [Description("Namespace of the pods. If unset, it is the cluster's own namespace.")]
    public string? NamespaceName { get; set; }

    [ItemsMaximum(32)]
    [Description("Labels that the pods must have. If unset, all pods in the namespace match.")]
    public IDictionary<string, string>? PodLabels { get; set; }

    [Pattern("^[0-9a-fA-F:.]+/[0-9]{1,3}$")]
    [Length(1, 49)]
    [Description("Address range such as 10.0.0.0/24, for sources on the host network or outside Kubernetes.")]
    public string? Cidr { get; set; }
}

public sealed class DisruptionSpec : ApiModel
{
    [Default]
    [Description("If true, the operator creates a PodDisruptionBudget that blocks evictions that would break quorum.")]
    public bool Enabled { get; set; } = true;

    [Default]
    [Description(
        "If true, the pod of a single-member cluster can be evicted, which causes downtime. A member whose volume " +
        "is local to its node is never evicted, because its data would be lost with the node.")]
    public bool AllowSingleMemberEviction { get; set; } = true;
}
