using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Configuration;

/// <summary>Completes spec.tls, spec.networkPolicy and spec.auth. What the spec leaves out stays as it is, so that an
/// incomplete manifest neither opens a cluster nor locks its clients out. Only a cluster without a past gets the
/// defaults, which require credentials on both ports. The result is stored in status.security and on the claims. The
/// CRD has no defaults for these fields, because the API server would apply them to stored objects too.</summary>
internal static class SecuritySettings
{
    private static readonly Version FirstReleaseWithPeerTlsByDefault = new(11, 0);

    /// <summary>The settings of a cluster whose spec has none, if it has formed before TLS became the default.
    /// </summary>
    public static KvSecurityStatus Open => new() { Tls = new() { Client = new() { Enabled = false } } };

    /// <summary>Whether the status shows the cluster's past. Until it does, a cluster that has lost its status, or that
    /// resumes after a deletion, seems to have the defaults.</summary>
    public static bool AreKnown(V1KvCluster cluster) => RememberedBy(cluster.Status) is not null;

    /// <summary>Returns the settings that apply to a cluster.</summary>
    public static KvSecurityStatus Of(V1KvCluster cluster) => Of(cluster, RememberedBy(cluster.Status));

    /// <summary>Returns the settings that apply to a cluster with the given past.</summary>
    /// <param name="before">The settings that have applied so far; null for a new cluster.</param>
    public static KvSecurityStatus Of(V1KvCluster cluster, KvSecurityStatus? before)
    {
        return new KvSecurityStatus
        {
            Tls = new TlsSpec { Client = ClientOf(cluster, before), Peer = PeerOf(cluster, before) },
            NetworkPolicy = PolicyOf(cluster.Spec.NetworkPolicy ?? new NetworkPolicySpec(), before?.NetworkPolicy),
            Auth = AuthOf(cluster, before?.Auth),
        };
    }

    /// <summary>Returns a cluster's spec with the settings that apply. In the result, a port that is to use only plain
    /// text has no TLS settings.</summary>
    public static KvClusterSpec SpecOf(V1KvCluster cluster)
    {
        KvSecurityStatus settings = Of(cluster);
        TlsSpec? tls = IfEnabled(settings.Tls!.Client, settings.Tls.Peer);
        return cluster.Spec.With(tls, settings.NetworkPolicy, settings.Auth);
    }

    /// <summary>Returns only the TLS settings of <see cref="SpecOf"/>. A pass asks for them hundreds of times, so this
    /// method makes no deep copy.</summary>
    public static TlsSpec? TlsOf(V1KvCluster cluster)
    {
        KvSecurityStatus? before = RememberedBy(cluster.Status);
        return IfEnabled(ClientOf(cluster, before), PeerOf(cluster, before));
    }

    /// <summary>Returns the settings that a status has stored; null if the cluster is new. An operator of release 10
    /// stored none, and gave a cluster only what its spec asked for.</summary>
    private static KvSecurityStatus? RememberedBy(KvClusterStatus? status) =>
        status?.Security ?? (status is null or { Phase: null, ClusterId: null } ? null : Open);

    private static ClientTlsSpec ClientOf(V1KvCluster cluster, KvSecurityStatus? before)
    {
        ClientTlsSpec? kept = ClientInForce(cluster.Status) ?? before?.Tls?.Client;
        ClientTlsSpec client = cluster.Spec.Tls?.Client ?? kept ?? new ClientTlsSpec();
        if (client.Enabled == false)
            return new ClientTlsSpec { Enabled = false };
        if (client.RequireClientCertificate is not null)
            return client;

        // Passwords may take the place of certificates, but only if they are asked for when the port gets TLS.
        bool hasAuth = cluster.Spec.Auth?.Enabled ?? WasAuthOn(cluster, before?.Auth);
        client = client.Copy();
        client.RequireClientCertificate = IfEnabled(kept)?.RequireClientCertificate ?? !hasAuth;
        return client;
    }

    /// <summary>Returns the settings that leave the client port as it is now, so that a change which was asked for and
    /// then left out goes no further. Returns null if the status does not say what the port accepts.</summary>
    private static ClientTlsSpec? ClientInForce(KvClusterStatus? status)
    {
        if (TlsInForce.Recorded(status)?.Client is not { } state)
            return null;
        if (!state.HasCertificates)
            return new ClientTlsSpec { Enabled = false };

        ClientTlsSpec client = status!.Tls!.Settings?.Client ?? new ClientTlsSpec();
        if (state.AcceptsBoth == (client.AllowPlainText == true))
            return client;
        client = client.Copy();
        client.AllowPlainText = state.AcceptsBoth ? true : null;
        return client;
    }

    /// <summary>Returns null if the peer port has always used plain text without being asked to, and cannot be closed
    /// yet.</summary>
    private static PeerTlsSpec? PeerOf(V1KvCluster cluster, KvSecurityStatus? before)
    {
        if (cluster.Spec.Tls?.Peer is { } given)
            return given.Enabled == false ? new PeerTlsSpec { Enabled = false } : given;
        if (TlsInForce.Recorded(cluster.Status)?.Peer is not { } state)
            return before is null ? new PeerTlsSpec() : before.Tls?.Peer;
        if (state.HasCertificates)
            return cluster.Status.Tls!.Settings?.Peer ?? new PeerTlsSpec();
        if (before?.Tls?.Peer is { Enabled: false } off)
            return off;
        return CanClosePeerPort(cluster) ? new PeerTlsSpec() : null;
    }

    /// <summary>Whether the restarts that turn on peer TLS follow a rollout which the owner has asked for, and keep the
    /// quorum. An adopted cluster keeps the mode of its etcd.</summary>
    private static bool CanClosePeerPort(V1KvCluster cluster)
    {
        KvClusterStatus status = cluster.Status;
        bool isUpgraded = VersionSteps.Parse(status.Release) >= FirstReleaseWithPeerTlsByDefault &&
            status is { Upgrade: null, FailedRollout: null };
        bool survivesRestarts = Math.Min(cluster.Spec.Replicas, status.Replicas ?? 0) >= ClusterLayout.RollingSizeMin;
        return isUpgraded && survivesRestarts && status.Adoption is null;
    }

    /// <summary>An existing policy keeps each restriction that the spec leaves out. Only peersFrom follows the spec,
    /// because leaving it out admits fewer sources.</summary>
    private static NetworkPolicySpec? PolicyOf(NetworkPolicySpec given, NetworkPolicySpec? before)
    {
        bool listsSources = (given.ClientsFrom ?? given.MetricsFrom ?? given.PeersFrom) is not null;
        if (given.Enabled is null && !listsSources)
            return before;
        if (!(given.Enabled ?? before?.Enabled ?? true))
            return new NetworkPolicySpec { Enabled = false };
        return new NetworkPolicySpec
        {
            Enabled = true,
            ClientsFrom = given.ClientsFrom ?? before?.ClientsFrom,
            MetricsFrom = given.MetricsFrom ?? before?.MetricsFrom,
            PeersFrom = given.PeersFrom,
        };
    }

    /// <summary>Only a wish to turn authentication on outlasts the field. A wish to turn it off does not, because the
    /// owner may have turned it on by hand since.</summary>
    private static AuthSpec? AuthOf(V1KvCluster cluster, AuthSpec? before)
    {
        AuthSpec? given = cluster.Spec.Auth;
        if (given?.Enabled is not null)
            return given;

        bool wasOn = WasAuthOn(cluster, before);
        bool isLeftOut = given is null || IsEmpty(given);
        if (!wasOn && !isLeftOut)
            return given;
        if (!wasOn && before is null)
            return null;

        AuthSpec auth = KubernetesJson.Clone((isLeftOut ? before : given) ?? new AuthSpec());
        auth.Enabled = wasOn ? true : null;

        // A signing key with which no member could start is not in force, so leaving it out withdraws it.
        if (isLeftOut && MemberSettings.LastServed(cluster.Status) is { } served && !MemberSettings.IsFromPod(served))
            auth.Jwt = MemberSettings.WithTemplate(new KvClusterSpec(), served)?.Auth?.Jwt;
        return IsEmpty(auth) ? null : auth;
    }

    private static bool WasAuthOn(V1KvCluster cluster, AuthSpec? before) =>
        before?.Enabled == true || cluster.Status?.Auth is { Managed: true, Enabled: true };

    private static bool IsEmpty(AuthSpec auth) => KubernetesJson.Serialize(auth) == "{}";

    private static TlsSpec? IfEnabled(ClientTlsSpec? client, PeerTlsSpec? peer)
    {
        var tls = new TlsSpec { Client = IfEnabled(client), Peer = IfEnabled(peer) };
        return tls is { Client: null, Peer: null } ? null : tls;
    }

    private static ClientTlsSpec? IfEnabled(ClientTlsSpec? client) => client?.Enabled == false ? null : client;

    private static PeerTlsSpec? IfEnabled(PeerTlsSpec? peer) => peer?.Enabled == false ? null : peer;
}
