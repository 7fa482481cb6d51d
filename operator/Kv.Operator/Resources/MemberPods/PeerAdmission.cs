using k8s.Models;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>Builds the flag that keeps clients off the peer port, even if the same CA signed the clients' certificates.
/// All members share one peer certificate, which is valid for every member's host name. So each member can require that
/// a peer's certificate is valid for the member's own host name. Unlike a common name, a host name includes the
/// namespace and does not depend on the issuer.</summary>
internal static class PeerAdmission
{
    private const string Flag = "--peer-cert-allowed-hostname=";

    /// <summary>Whether the members must accept peers with any host name, because an existing etcd cluster is still
    /// being adopted and the spec lists no allowed hosts. The operator cannot know which certificates the members of
    /// that etcd cluster present.</summary>
    public static bool AdmitsUnknownEtcds(ClusterLayout layout) =>
        layout.Spec.Bootstrap?.FromEtcd is not null && layout.Cluster.Status?.Adoption?.AdoptedAt is null &&
        ExtraHosts(layout).Count == 0;

    public static IList<string> ExtraHosts(ClusterLayout layout) => layout.Tls?.Peer?.AllowedHosts ?? [];

    public static string[] Flags(ClusterLayout layout, string member) =>
        IsWanted(layout) ? [Flag + string.Join(',', ExtraHosts(layout).Prepend(layout.HostOf(member)))] : [];

    /// <summary>Whether the pod should have the flag that restricts its peers, but lacks the flag. That happens if the
    /// pod was created while the operator was taking over an etcd cluster, or by an earlier operator that did not set
    /// the flag.</summary>
    public static bool IsMissingIn(ClusterLayout layout, V1Pod pod) =>
        IsWanted(layout) && !MemberPod.HasFlag(pod, Flag);

    /// <summary>Whether the operator itself restarts the pods that lack the flag that restricts their peers. It does so
    /// only with three or more members. The flag is not part of the template hash, because an upgrade of the operator
    /// must not interrupt a cluster of one or two members. The status of such a cluster asks its owner to restart the
    /// members instead.</summary>
    public static bool IsRolledOut(ClusterLayout layout) => layout.Spec.Replicas >= ClusterLayout.RollingSizeMin;

    private static bool IsWanted(ClusterLayout layout) => layout.HasPeerTls && !AdmitsUnknownEtcds(layout);
}
