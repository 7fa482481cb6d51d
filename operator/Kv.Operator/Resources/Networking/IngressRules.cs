using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Resources.Networking;

/// <summary>The rules of a cluster's NetworkPolicy, one for each port.</summary>
internal static class IngressRules
{
    /// <summary>The Helm chart sets this label on the operator's pods, so that a NetworkPolicy can select them whatever
    /// the Helm release is called.</summary>
    public const string OperatorLabel = "kvoperator.io/operator";

    public const string SnapshotAppName = "kv-snapshot";

    /// <summary>Returns the ingress rules of a cluster's NetworkPolicy. The peer port admits only the members and the
    /// sources that the spec lists. The client and metrics ports are open to all unless the spec lists sources for
    /// them, to which the pods that the cluster itself needs are then added.</summary>
    public static V1NetworkPolicyIngressRule[] Of(ClusterLayout layout)
    {
        NetworkPolicySpec spec = layout.Spec.NetworkPolicy ?? new NetworkPolicySpec();
        var members = new NetworkSource { PodLabels = layout.Selector() };
        var jobs = new NetworkSource { PodLabels = Label(Names.AppName, SnapshotAppName) };
        var operators = new NetworkSource
        {
            NamespaceName = layout.OperatorNamespace,
            PodLabels = Label(OperatorLabel, "true"),
        };

        // Kubernetes reads an empty list of sources as "all", so every restricted port lists at least the members.
        return
        [
            Rule(ClusterLayout.PeerPort, [members, .. spec.PeersFrom ?? []]),
            Rule(ClusterLayout.ClientPort, spec.ClientsFrom?.Concat([members, jobs, operators])),
            Rule(ClusterLayout.MetricsPort, spec.MetricsFrom?.Concat([members, operators])),
        ];
    }

    private static V1NetworkPolicyIngressRule Rule(int port, IEnumerable<NetworkSource>? sources) => new()
    {
        FromProperty = sources?.Select(ToPeer).ToList(),
        Ports = [new V1NetworkPolicyPort { Port = port, Protocol = "TCP" }],
    };

    /// <summary>Converts a source of traffic from the KvCluster's spec, which is an IP range or a selection of pods, to
    /// a NetworkPolicy's form.</summary>
    private static V1NetworkPolicyPeer ToPeer(NetworkSource source) => source.Cidr is { } range
        ? new V1NetworkPolicyPeer { IpBlock = new V1IPBlock { Cidr = range } }
        : new V1NetworkPolicyPeer
        {
            PodSelector = new V1LabelSelector { MatchLabels = source.PodLabels },
            NamespaceSelector = source.NamespaceName is { } name
                ? new V1LabelSelector { MatchLabels = Label("kubernetes.io/metadata.name", name) }
                : null,
        };

    private static Dictionary<string, string> Label(string key, string value) => new() { [key] = value };
}
