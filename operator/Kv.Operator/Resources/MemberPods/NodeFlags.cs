using System.Globalization;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>Builds the kv-node flags, in the order of kv-node's own flag list. <see cref="MemberPod"/> adds the
/// bootstrap flags.</summary>
internal static class NodeFlags
{
    public const string RequireClientCertificate = "--client-cert-auth=true";
    public const string JwtFolder = "/etc/kv/jwt";

    private const string PeerUrlFlag = "--initial-advertise-peer-urls=";

    /// <summary>Returns a member's flags, without those that say whether the member forms or joins a cluster
    /// (--initial-cluster and the like). While TLS is being turned on or off, a port passes through two modes that
    /// accept both TLS and plain text. Both modes get the same flags, so that the step between them needs no
    /// restart.</summary>
    public static IEnumerable<string> Of(ClusterLayout layout, string member)
    {
        (TlsState client, TlsState peer) = layout.TlsState;
        string host = layout.HostOf(member);
        IEnumerable<string> flags =
        [
            $"--name={member}",
            $"--data-dir={MemberPod.DataDirectory}",
            .. layout.Spec.Storage.Log is null ? [] : new[] { $"--wal-dir={MemberPod.LogDirectory}" },
            $"--listen-peer-urls={UrlsOf(peer, layout.ListenAddress, ClusterLayout.PeerPort)}",
            $"--listen-client-urls={UrlsOf(client, layout.ListenAddress, ClusterLayout.ClientPort)}",
            $"--listen-metrics-urls=http://{layout.ListenAddress}:{ClusterLayout.MetricsPort}",
            PeerUrlFlag + UrlsOf(peer, host, ClusterLayout.PeerPort),
            $"--advertise-client-urls={UrlsOf(client, host, ClusterLayout.ClientPort)}",
            $"--initial-cluster-token={layout.Uid}",
            Flag("quota-backend-bytes", layout.QuotaBytes),
        ];
        return
        [
            .. flags,
            .. Options(layout.Spec),
            .. Compaction(layout.Spec),
            .. Tls(layout, MemberPod.ClientTlsFolder, MemberPod.PeerTlsFolder),
            .. layout.Spec.Auth?.Jwt is { } jwt
                ? [$"--auth-token=jwt,priv-key={JwtFolder}/{jwt.Key},sign-method={jwt.SignMethod},ttl={jwt.Ttl}"]
                : Array.Empty<string>(),
        ];
    }

    /// <summary>Replaces the value of --initial-advertise-peer-urls with the member's one current peer URL, and returns
    /// any other flag unchanged. The member list has one peer URL for each member, and a member that forms a cluster
    /// must advertise exactly that URL.</summary>
    public static string WithCurrentPeerUrl(string flag, ClusterLayout layout, string member) =>
        flag.StartsWith(PeerUrlFlag, StringComparison.Ordinal) ? PeerUrlFlag + layout.PeerUrlOf(member) : flag;

    private static string UrlsOf(TlsState state, string host, int port) => state.Mode switch
    {
        TlsMode.Plain => $"http://{host}:{port}",
        TlsMode.Tls => $"https://{host}:{port}",
        _ => $"http://{host}:{port},https://{host}:{port}",
    };

    /// <summary>Translates spec.options into kv-node's flags, which have etcd's names. Returns none if the spec has no
    /// options.</summary>
    private static IEnumerable<string> Options(KvClusterSpec spec)
    {
        if (spec.Options is not { } options)
            yield break;

        yield return Flag("heartbeat-interval", options.HeartbeatIntervalMilliseconds);
        yield return Flag("election-timeout", options.ElectionTimeoutMilliseconds);
        if (options.SnapshotCount is { } snapshots)
            yield return Flag("snapshot-count", snapshots);
        if (options.MaxTxnOps is { } operations)
            yield return Flag("max-txn-ops", operations);
        if (options.MaxRequestBytes is { } bytes)
            yield return Flag("max-request-bytes", bytes);
        if (options.MaxConcurrentStreams is { } streams)
            yield return Flag("max-concurrent-streams", streams);
        if (options.LogLevel is { } level)
            yield return $"--log-level={level.ToString().ToLowerInvariant()}";
        if (options.ExtensiveMetrics == true)
            yield return "--metrics=extensive";
    }

    /// <summary>Translates spec.compaction into the flags for automatic compaction, by time or by number of
    /// revisions.</summary>
    private static IEnumerable<string> Compaction(KvClusterSpec spec)
    {
        if (spec.Compaction?.KeepMinutes is { } minutes)
        {
            yield return "--auto-compaction-mode=periodic";
            yield return $"--auto-compaction-retention={minutes.ToString(CultureInfo.InvariantCulture)}m";
        }

        if (spec.Compaction?.KeepRevisions is { } revisions)
        {
            yield return "--auto-compaction-mode=revision";
            yield return Flag("auto-compaction-retention", revisions);
        }
    }

    /// <summary>Returns a member's TLS flags for the client port and the peer port, which name the certificate files in
    /// the given folders. Peers must always present a certificate, and clients only if the spec requires
    /// that.</summary>
    private static IEnumerable<string> Tls(ClusterLayout layout, string clientFolder, string peerFolder)
    {
        if (layout.HasClientTls)
        {
            yield return $"--cert-file={clientFolder}/tls.crt";
            yield return $"--key-file={clientFolder}/tls.key";
            if (layout.Tls!.Client!.RequireClientCertificate == true)
            {
                yield return RequireClientCertificate;
                yield return $"--trusted-ca-file={clientFolder}/ca.crt";
            }
        }

        if (layout.HasPeerTls)
        {
            yield return $"--peer-cert-file={peerFolder}/tls.crt";
            yield return $"--peer-key-file={peerFolder}/tls.key";
            yield return "--peer-client-cert-auth=true";
            yield return $"--peer-trusted-ca-file={peerFolder}/ca.crt";
        }
    }

    private static string Flag(string name, long value) =>
        $"--{name}={value.ToString(CultureInfo.InvariantCulture)}";
}
