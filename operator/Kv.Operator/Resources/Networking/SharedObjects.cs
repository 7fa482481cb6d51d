using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Resources.Networking;

/// <summary>Builds a cluster's Services, PodDisruptionBudget and NetworkPolicy.</summary>
public static class SharedObjects
{
    /// <summary>Builds the headless Service that gives each member's pod its DNS name. The Service includes unready
    /// pods, because members must find each other during startup.</summary>
    public static V1Service PeerService(ClusterLayout layout) => new()
    {
        Metadata = layout.OwnedMetadata(layout.PeerService),
        Spec = new V1ServiceSpec
        {
            ClusterIP = "None",
            PublishNotReadyAddresses = true,
            Selector = layout.Selector(),
            Ports =
            [
                Port("peer", ClusterLayout.PeerPort),
                Port("client", ClusterLayout.ClientPort),
                Port("metrics", ClusterLayout.MetricsPort),
            ],
        },
    };

    /// <summary>Builds the Service for clients. The Service selects only the ready pods of voting members, because
    /// learners reject client requests.</summary>
    public static V1Service ClientService(ClusterLayout layout)
    {
        V1ObjectMeta metadata = layout.OwnedMetadata(layout.ClientService);
        IDictionary<string, string>? annotations = layout.Spec.ClientService?.Annotations;
        foreach ((string key, string value) in annotations ?? new Dictionary<string, string>())
            metadata.Annotations!.TryAdd(key, value);
        Dictionary<string, string> selector = layout.Selector();

        // The operator gives this label only to the pods of voting members.
        selector[Names.Serving] = "true";
        return new V1Service
        {
            Metadata = metadata,
            Spec = new V1ServiceSpec
            {
                Type = (layout.Spec.ClientService?.Type ?? ServiceKind.ClusterIP).ToString(),
                IpFamilyPolicy = layout.Spec.ClientService?.IpFamilyPolicy?.ToString(),
                Selector = selector,
                Ports = [Port("client", ClusterLayout.ClientPort)],
            },
        };
    }

    /// <summary>Builds the PodDisruptionBudget. The budget keeps a quorum of the present voters available. A member
    /// that has not joined does not count, because it may wait for a node for a long time, and would block every drain
    /// meanwhile.</summary>
    /// <param name="isPinned">Whether the cluster's only member must stay on its node, because evicting it could lose
    /// its data.</param>
    public static V1PodDisruptionBudget Budget(ClusterLayout layout, int voters, bool isPinned = false)
    {
        // Fewer than three voters cannot spare a member, and a status that was lost or shows no quorum counts too few.
        // In both cases the budget follows spec.replicas, if that is larger.
        int size = voters >= 3 ? voters : Math.Max(voters, layout.Spec.Replicas);
        bool mayEvictOnlyMember = size == 1 && !isPinned &&
            (layout.Spec.Disruption ?? new DisruptionSpec()).AllowSingleMemberEviction;
        Dictionary<string, string> selector = layout.Selector();

        // The operator gives this label only to the pods of voting members, so learners do not count for the budget.
        selector[Names.Serving] = "true";
        return new V1PodDisruptionBudget
        {
            Metadata = layout.OwnedMetadata(layout.Name),
            Spec = new V1PodDisruptionBudgetSpec
            {
                MinAvailable = mayEvictOnlyMember ? 0 : new Quorum(size, size).Size,
                Selector = new V1LabelSelector { MatchLabels = selector },

                // An unhealthy member does not contribute to the quorum, so it must not block a node drain,
                // unless the node holds the only copy of the data.
                UnhealthyPodEvictionPolicy = isPinned ? "IfHealthyBudget" : "AlwaysAllow",
            },
        };
    }

    /// <summary>Builds the cluster's NetworkPolicy. The policy always restricts the peer port. The client and metrics
    /// ports are restricted only if the spec lists the sources that may reach them.</summary>
    public static V1NetworkPolicy NetworkPolicy(ClusterLayout layout) => new()
    {
        Metadata = layout.OwnedMetadata(layout.Name),
        Spec = new V1NetworkPolicySpec
        {
            PodSelector = new V1LabelSelector { MatchLabels = layout.Selector() },
            PolicyTypes = ["Ingress"],
            Ingress = IngressRules.Of(layout),
        },
    };

    private static V1ServicePort Port(string name, int port) =>
        new() { Name = name, Port = port, TargetPort = name, Protocol = "TCP" };
}
