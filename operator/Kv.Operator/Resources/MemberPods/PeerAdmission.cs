using k8s.Models;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>Keeps clients off the peer port, even if the same CA signed their certificates. All members share one
/// peer certificate, which is valid for each member's host name, so a member can require its own name of its peers.
/// Unlike a common name, that name includes the namespace and does not depend on the issuer.</summary>
internal static class PeerAdmission
{
    private const string Flag = "--peer-cert-allowed-hostname=";

    /// <summary>The smallest cluster that keeps its quorum while a member restarts.</summary>
    private const int RollingSizeMin = 3;

    /// <summary>The operator cannot know which certificates an adopted etcd's members present.</summary>
    public static bool AdmitsUnknownEtcds(ClusterLayout layout) =>
        layout.Spec.Bootstrap?.FromEtcd is not null && layout.Cluster.Status?.Adoption?.AdoptedAt is null &&
        ExtraHosts(layout).Count == 0;

    public static IList<string> ExtraHosts(ClusterLayout layout) => layout.Tls?.Peer?.AllowedHosts ?? [];

    public static string[] Flags(ClusterLayout layout, string member) =>
        IsWanted(layout) ? [Flag + string.Join(',', ExtraHosts(layout).Prepend(layout.HostOf(member)))] : [];

    /// <summary>Whether the pod was created during an adoption, or by an operator that did not set the flag.</summary>
    public static bool IsMissingIn(ClusterLayout layout, V1Pod pod) =>
        IsWanted(layout) && !MemberPod.HasFlag(pod, Flag);

    /// <summary>The flag is not part of the template hash: upgrading the operator must not interrupt a cluster of
    /// one or two members. Their status asks the owner to restart them instead.</summary>
    public static bool IsRolledOut(ClusterLayout layout) => layout.Spec.Replicas >= RollingSizeMin;

    private static bool IsWanted(ClusterLayout layout) => layout.HasPeerTls && !AdmitsUnknownEtcds(layout);
}
