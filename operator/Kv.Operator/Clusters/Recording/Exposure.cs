using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Computes the condition Open, which says whether a caller can reach the data without the right credentials.
/// A setting that requires credentials counts only when all pods run with it. The reasons are documented in
/// docs/security.md.</summary>
public static class Exposure
{
    public const string ConditionType = ConditionTypes.Open;

    private static readonly Assessment NetworkPolicyOnly = Assessment.False(
        nameof(NetworkPolicyOnly),
        "The cluster relies on its NetworkPolicy. It is open if the network plugin does not enforce policies.");

    private static readonly Assessment CredentialsRequired = Assessment.False(
        nameof(CredentialsRequired), "The client port and the peer port require credentials.");

    /// <summary>Computes the condition Open, which warns the user if a caller can reach the cluster's data without the
    /// right credentials, on the client port or on the peer port. A TLS setting counts only once all members' pods run
    /// with it.</summary>
    public static Assessment Of(ClusterLayout layout, Observation observation)
    {
        // A pod with the annotation Inspects only examines a volume, and runs no member.
        V1Pod[] pods =
        [
            .. observation.Pods.Where(
                pod => pod.GetAnnotation(Names.ClusterUid) == layout.Uid && pod.GetAnnotation(Names.Inspects) is null),
        ];
        bool checksCertificates = RequiresClientCertificates(layout, pods);

        // While no member answers, the operator cannot tell whether authentication is on. An outage must not cause a
        // warning, so the condition Open keeps its last value in that case.
        bool isUnknown = !checksCertificates && observation.IsAuthEnabled is null;
        if (isUnknown && LastAssessmentOfThisSpec(layout.Cluster) is { } last)
            return last;

        NetworkPolicySpec? policy = layout.Spec.NetworkPolicy is { Enabled: true } enabled ? enabled : null;

        // A cluster without pods admits no caller, so it is judged by its spec.
        bool checksLogins = observation.IsAuthEnabled ?? (pods.Length == 0 && layout.Spec.Auth?.Enabled == true);
        bool checksClients = checksCertificates || checksLogins;
        if (!checksClients && policy?.ClientsFrom is null)
            return ClientPortOpen(layout);
        if (!RefusesPlainText(layout, pods, TlsPort.Peer))
            return policy is null ? PeerPortOpen(layout) : NetworkPolicyOnly;
        if (AdviceForPeers(layout, pods) is { } advice)
            return Assessment.True("PeerPortShared", $"The peer port accepts any certificate from its CA. {advice}");
        return checksClients ? CredentialsRequired : NetworkPolicyOnly;
    }

    /// <summary>Publishes a warning if the status that was just written is the first to say that callers can reach the
    /// cluster's data without the right credentials (the condition Open).</summary>
    internal static void Publish(KvClusterStatus? before, V1KvCluster written, IClusterEvents events)
    {
        bool wasOpen = StoredConditions.Find(before, ConditionType)?.Status == "True";
        if (!wasOpen && StoredConditions.Find(written.Status, ConditionType) is { Status: "True" } open)
            events.Publish(written, isWarning: true, EventReasons.Open, open.Message);
    }

    /// <summary>Describes an open client port, with the steps that are left to close it without losing a client.
    /// </summary>
    private static Assessment ClientPortOpen(ClusterLayout layout)
    {
        string secret = layout.Tls?.Client is null or { Issuer: not CertificateIssuer.Secret }
            ? $"the certificate in the Secret {layout.UserTlsSecret}"
            : "a certificate";
        string steps = layout.Spec.Tls?.Client switch
        {
            null => "To close it: (1) Set spec.tls.client to { enabled: true, requireClientCertificate: true, " +
                $"allowPlainText: true }}. (2) Let each client use https and {secret}. " +
                "(3) Set allowPlainText to false.",
            { RequireClientCertificate: false } when layout.Spec.Auth?.Enabled != true =>
                $"To close it: (1) Let each client use {secret}. (2) Set spec.tls.client.requireClientCertificate " +
                "to true, and allowPlainText to false.",
            { AllowPlainText: true } =>
                $"To close it: (1) Let each client use https and {secret}. (2) Set spec.tls.client.allowPlainText " +
                "to false.",
            _ => "The spec already closes it. The status message says what the operator still waits for.",
        };
        return Assessment.True(
            nameof(ClientPortOpen), $"Anyone who can reach the client port can read and write all data. {steps}");
    }

    private static Assessment PeerPortOpen(ClusterLayout layout)
    {
        string steps = layout.Spec.Tls?.Peer is null
            ? "To close it, set spec.tls.peer.enabled to true. The members then restart twice, one at a time."
            : "This ends when the operator has restarted the members with TLS.";
        return Assessment.True(
            nameof(PeerPortOpen),
            $"The peer port accepts plain text, so anyone who can reach it can read and change data. {steps}");
    }

    /// <summary>Returns the value of the condition Open that the status stores; null if there is none, or if it was
    /// computed for an earlier generation of the spec.</summary>
    private static Assessment? LastAssessmentOfThisSpec(V1KvCluster cluster)
    {
        V1Condition? stored = StoredConditions.Find(cluster.Status, ConditionType);
        if (stored is null || stored.ObservedGeneration != cluster.Generation())
            return null;
        return StoredConditions.ToAssessment(stored);
    }

    private static bool RequiresClientCertificates(ClusterLayout layout, V1Pod[] pods) =>
        layout.Tls?.Client is { RequireClientCertificate: true } &&
        RefusesPlainText(layout, pods, TlsPort.Client) &&
        pods.All(pod => MemberPod.HasFlag(pod, NodeFlags.RequireClientCertificate));

    private static bool RefusesPlainText(ClusterLayout layout, V1Pod[] pods, TlsPort port)
    {
        return layout.TlsState.Of(port).Mode == TlsMode.Tls &&
            pods.All(pod => MemberPod.ModeOf(pod, port) is null or TlsMode.Tls);
    }

    /// <summary>Returns what to do if the peer port accepts every certificate that its CA has signed. Returns null if
    /// all members accept only the certificates of their peers.</summary>
    private static string? AdviceForPeers(ClusterLayout layout, V1Pod[] pods)
    {
        // While the operator takes over an etcd cluster, it may not know the names in the etcd members' certificates.
        if (PeerAdmission.AdmitsUnknownEtcds(layout))
            return "Finalize the adoption, or list the etcd members in spec.tls.peer.allowedHosts.";
        string names = string.Join(", ", pods.Where(pod => PeerAdmission.IsMissingIn(layout, pod))
            .Select(pod => pod.Name()).Order(StringComparer.Ordinal));
        if (names.Length == 0)
            return null;

        // These pods lack the flag that restricts their peers. The operator restarts them by itself only in a cluster
        // of three or more members, where that causes no outage.
        return PeerAdmission.IsRolledOut(layout)
            ? $"This ends when the operator has restarted these pods: {names}."
            : $"Scale to three members, or delete these pods when a short outage is acceptable: {names}.";
    }
}
