using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Observing.Trends;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Builds status.tls, which records the TLS mode and the settings that are in force on the client port and the
/// peer port.</summary>
internal static class TlsReport
{
    /// <summary>Builds status.tls: the TLS mode and the settings that are in force on each port, and the clients that a
    /// change of the mode or a CA rotation waits for. The settings are stored because they are still needed for a while
    /// after the user has changed spec.tls. Returns null if the operator has not recorded the ports' modes yet.
    /// </summary>
    public static KvTlsStatus? Make(ClusterLayout layout, PlanContext context, Observation observation)
    {
        if (context.Observed.Record.Tls is not { } record)
            return null;
        IReadOnlyList<V1Pod> pods = observation.Pods;
        TlsSpec settings = KubernetesJson.Clone(TlsInForce.Settings(layout.Cluster, record) ?? new TlsSpec());

        // If spec.tls was removed before the status had recorded its settings, the settings are read from the running
        // pods.
        if (record.Client.HasCertificates)
        {
            settings.Client ??= new ClientTlsSpec
            {
                Issuer = CertificateIssuer.Secret,
                SecretName = SecretOf(pods, "client-tls"),
                RequireClientCertificate = pods.Any(pod => MemberPod.HasFlag(pod, NodeFlags.RequireClientCertificate)),
            };
        }

        if (record.Peer.HasCertificates)
            settings.Peer ??= new() { Issuer = CertificateIssuer.Secret, SecretName = SecretOf(pods, "peer-tls") };

        // During a change, the client port accepts both TLS and plain text until the clients have switched.
        IEnumerable<string> ofMode = record.Client.AcceptsBoth ? TlsRules.ClientsToWaitFor(context) : [];
        string[] clients = [.. ofMode.Union(observation.OldCertificateUsers).Take(ClientNames.PerKindMax)];
        return new KvTlsStatus
        {
            Client = TlsInForce.Write(record.Client),
            Peer = TlsInForce.Write(record.Peer),
            Settings = settings is { Client: null, Peer: null } ? null : settings,
            Clients = clients.Length == 0 ? null : clients,
        };
    }

    private static string? SecretOf(IEnumerable<V1Pod> pods, string volume) =>
        pods.SelectMany(pod => pod.Spec.Volumes ?? []).FirstOrDefault(each => each.Name == volume)?.Secret?.SecretName;
}
