using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Recording;

/// <summary>The <c>Open</c> condition: whether a caller can reach the data without the right credentials. A
/// requirement counts only when all pods run with it. The reasons are documented in docs/security.md.</summary>
public static class Exposure
{
    public const string ConditionType = "Open";

    private static readonly Assessment ClientPortOpen = Assessment.True(
        nameof(ClientPortOpen),
        "Anyone who can reach the client port can read and write all data. Require client certificates, enable " +
        "authentication, or restrict the port with spec.networkPolicy.clientsFrom.");

    private static readonly Assessment PeerPortOpen = Assessment.True(
        nameof(PeerPortOpen),
        "The peer port accepts plain text, so anyone who can reach it can read and change data. " +
        "Set spec.tls.peer or spec.networkPolicy.enabled.");

    private static readonly Assessment NetworkPolicyOnly = Assessment.False(
        nameof(NetworkPolicyOnly),
        "The cluster relies on its NetworkPolicy. It is open if the network plugin does not enforce policies.");

    private static readonly Assessment CredentialsRequired = Assessment.False(
        nameof(CredentialsRequired), "The client port and the peer port require credentials.");

    public static Assessment Of(ClusterLayout layout, Observation observation)
    {
        V1Pod[] pods =
        [
            .. observation.Pods.Where(
                pod => pod.GetAnnotation(Names.ClusterUid) == layout.Uid && pod.GetAnnotation(Names.Inspects) is null),
        ];
        NetworkPolicySpec? policy = layout.Spec.NetworkPolicy is { Enabled: true } enabled ? enabled : null;
        bool RefusesPlainText(TlsPort port) => layout.TlsState.Of(port).Mode == TlsMode.Tls &&
            pods.All(pod => MemberPod.ModeOf(pod, port) is null or TlsMode.Tls);
        bool checksCertificates =
            layout.Tls?.Client is { RequireClientCertificate: true } && RefusesPlainText(TlsPort.Client) &&
            pods.All(pod => MemberPod.HasFlag(pod, NodeFlags.RequireClientCertificate));

        // An outage says nothing about authentication, and must not cause a warning.
        V1Condition? before = layout.Cluster.Status?.Conditions?.FirstOrDefault(each => each.Type == ConditionType);
        if (!checksCertificates && observation.IsAuthEnabled is null && before is not null &&
            before.ObservedGeneration == layout.Cluster.Generation())
        {
            return Assessment.Of(before.Status == "True", before.Reason ?? "", before.Message ?? "");
        }

        bool checksClients = checksCertificates || observation.IsAuthEnabled == true;
        if (!checksClients && policy?.ClientsFrom is null)
            return ClientPortOpen;
        if (!RefusesPlainText(TlsPort.Peer))
            return policy is null ? PeerPortOpen : NetworkPolicyOnly;
        if (AdviceForPeers(layout, pods) is { } advice)
            return Assessment.True("PeerPortShared", $"The peer port accepts any certificate from its CA. {advice}");
        return checksClients ? CredentialsRequired : NetworkPolicyOnly;
    }

    private static string? AdviceForPeers(ClusterLayout layout, V1Pod[] pods)
    {
        if (PeerAdmission.AdmitsUnknownEtcds(layout))
            return "Finalize the adoption, or list the etcd members in spec.tls.peer.allowedHosts.";
        string names = string.Join(", ", pods.Where(pod => PeerAdmission.IsMissingIn(layout, pod))
            .Select(pod => pod.Name()).Order(StringComparer.Ordinal));
        if (names.Length == 0)
            return null;
        return PeerAdmission.IsRolledOut(layout)
            ? $"This ends when the operator has restarted these pods: {names}."
            : $"Scale to three members, or delete these pods when a short outage is acceptable: {names}.";
    }
}
