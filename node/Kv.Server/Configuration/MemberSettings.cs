using Kv.Primitives;

namespace Kv.Server.Configuration;

/// <summary>This member's name and URLs.</summary>
public sealed record MemberSettings
{
    public required string Name { get; init; }

    public required IReadOnlyList<NodeUrl> ListenPeerUrls { get; init; }

    public required IReadOnlyList<NodeUrl> ListenClientUrls { get; init; }

    /// <summary>If not empty, non-gRPC HTTP is served on these URLs instead of the client URLs.</summary>
    public required IReadOnlyList<NodeUrl> ListenClientHttpUrls { get; init; }

    public required IReadOnlyList<NodeUrl> ListenMetricsUrls { get; init; }

    public required IReadOnlyList<NodeUrl> AdvertisePeerUrls { get; init; }

    public required IReadOnlyList<NodeUrl> AdvertiseClientUrls { get; init; }

    /// <summary>The etcd version reported to clients and peers.</summary>
    public required string AnnouncedVersion { get; init; }

    /// <summary>Whether a peer's process must be confirmed at its peer URL.</summary>
    public required bool VerifiesPeerProcesses { get; init; }

    /// <summary>The highest cluster version that this member sets, as MAJOR.MINOR.</summary>
    public required string ClusterVersionMax { get; init; }

    /// <summary>Whether any client or metrics listener uses TLS.</summary>
    public bool ServesClientsByTls =>
        ListenClientUrls.Concat(ListenClientHttpUrls).Concat(ListenMetricsUrls).Any(url => url.IsTls);
}

/// <summary>Settings for creating or joining a cluster, and limits on membership changes. The initial members matter
/// only to a member without data.</summary>
public sealed record BootstrapSettings
{
    public required IReadOnlyList<InitialMember> Members { get; init; }

    /// <summary>False if this member joins an existing cluster.</summary>
    public required bool IsNewCluster { get; init; }

    public required string Token { get; init; }

    public required bool IsStrictAboutReconfiguration { get; init; }

    public required int LearnersMax { get; init; }

    /// <summary>Whether the member may start even if it has etcd v2 keys. Those keys are lost.</summary>
    public required bool DropsV2Keys { get; init; }

    /// <summary>Whether a member with data forms a new one-member cluster, to recover from the loss of its peers.
    /// </summary>
    public required bool ForcesNewCluster { get; init; }

    /// <summary>The revision that a forced new cluster has at least; 0 if there is no minimum.</summary>
    public long MinRevision { get; init; }

    /// <summary>The minimum auth revision, which applies when <see cref="MinRevision"/> raises the revision.</summary>
    public long MinAuthRevision { get; init; }
}

public sealed record TimingSettings
{
    public required TimeSpan Heartbeat { get; init; }

    public required TimeSpan Election { get; init; }

    /// <summary>Whether ticks are skipped at the start, so that the first election comes sooner.</summary>
    public required bool SkipsFirstTicks { get; init; }

    public required bool HasPreVote { get; init; }

    public required int LeaderPriority { get; init; }

    /// <summary>A peer connection is closed if it receives nothing for this long.</summary>
    public required TimeSpan PeerRead { get; init; }

    /// <summary>A peer connection is closed if a write makes no progress for this long.</summary>
    public required TimeSpan PeerWrite { get; init; }

    public required TimeSpan WatchProgress { get; init; }

    public required TimeSpan SlowApply { get; init; }

    public required TimeSpan SlowRequest { get; init; }

    /// <summary>How often the leader checks whether a downgrade has finished; null disables the check.</summary>
    public required TimeSpan? DowngradeCheck { get; init; }

    /// <summary>The election timeout, in heartbeat intervals.</summary>
    public int ElectionTicks => (int)(Election / Heartbeat);

    /// <summary>The timeout of a proposal. It allows for disk latency plus two elections.</summary>
    public TimeSpan RequestTimeout => TimeSpan.FromSeconds(5) + (2 * Election);
}

/// <summary>Limits on client requests.</summary>
public sealed record RequestLimits
{
    private const int RequestOverheadBytes = 512 * 1024;

    public required int TxnOperationsMax { get; init; }

    public required int RequestBytesMax { get; init; }

    /// <summary>The maximum gRPC message size: the request limit plus 512 KiB of overhead, as in etcd. Watch responses
    /// are split at this size if the watcher asked for fragments.</summary>
    public int MessageBytesMax => (int)Math.Min((long)RequestBytesMax + RequestOverheadBytes, int.MaxValue);

    public required int ConcurrentStreamsMax { get; init; }

    /// <summary>The limit on concurrent calls from all clients. Null derives it from the available memory.</summary>
    public int? RequestsInFlightMax { get; init; }

    /// <summary>The limit on bytes held by all calls. Null derives it from the available memory.</summary>
    public long? BytesInFlightMax { get; init; }

    /// <summary>The limit on bytes held by one connection's calls. Null means half of the global limit.</summary>
    public long? ConnectionBytesInFlightMax { get; init; }

    /// <summary>The idle time after which a client is pinged. Null disables pings.</summary>
    public required TimeSpan? KeepAliveInterval { get; init; }

    public required TimeSpan KeepAliveTimeout { get; init; }
}
