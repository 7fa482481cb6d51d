using Kv.Primitives;

namespace Kv.Server.Configuration;

/// <summary>The rows of <see cref="FlagTable"/>, in the order in which they are shown.</summary>
internal static class FlagList
{
    private const string Rotation =
        """{"maxsize":100,"maxage":0,"maxbackups":0,"localtime":false,"compress":false}""";

    private static readonly string[] RemovedNames =
    [
        "cluster-active-size", "cluster-remove-delay", "cluster-sync-interval", "config", "force", "max-result-buffer",
        "max-retry-attempts", "peer-heartbeat-interval", "peer-election-timeout", "retry-interval", "snapshot", "v",
        "vv",
    ];

    // Called experimental-... by etcd 3.4, 3.5 or 3.6.
    private static readonly string[] FormerlyExperimental =
    [
        "bootstrap-defrag-threshold-megabytes", "compaction-batch-limit", "compaction-sleep-interval",
        "distributed-tracing-address", "distributed-tracing-instance-id", "distributed-tracing-sampling-rate",
        "distributed-tracing-service-name", "downgrade-check-time", "enable-distributed-tracing", "max-learners",
        "memory-mlock", "snapshot-catchup-entries", "warning-apply-duration", "warning-unary-request-duration",
        "watch-progress-notify-interval", "corrupt-check-time", "compact-hash-check-time",
        "peer-skip-client-san-verification", "backend-bbolt-freelist-type",
    ];

    private static readonly Flag[] Present =
    [
        .. Group("Member", MemberFlags()),
        .. Group("Storage", StorageFlags()),
        .. Group("Requests", RequestFlags()),
        .. Group("Cluster", ClusterFlags()),
        .. Group("Discovery", DiscoveryFlags()),
        .. Group("Security", SecurityFlags()),
        .. Group("Authentication", AuthFlags()),
        .. Group("Compaction and checks", CompactionFlags()),
        .. Group("Logging", LogFlags()),
        .. Group("Metrics and tracing", MetricFlags()),
        .. Group("Usage, quotas and audit", UsageFlags()),
        .. Group("Start", StartFlags()),
    ];

    public static readonly Flag[] Rows =
    [
        .. Present,
        .. Group("Renamed", [.. FormerlyExperimental.Select(Experimental), Former("log-output", "log-outputs")]),
        .. Group("Removed from etcd", GoneFlags()),
        .. Group("Obsolete", RemovedFlags()),
    ];

    private static IEnumerable<Flag> Group(string name, IEnumerable<Flag> flags) =>
        flags.Select(flag => flag with { Group = name });

    private static Flag[] MemberFlags() =>
    [
        Text("name", "default", "Name of this member. Must be unique in the cluster."),
        Urls("listen-peer-urls", "http://localhost:2380",
            "Comma-separated URLs on which to accept connections from other members."),
        Urls("listen-client-urls", "http://localhost:2379",
            "Comma-separated URLs on which to serve clients, over gRPC and HTTP."),
        Urls("listen-client-http-urls", "",
            "Separate URLs for HTTP clients. If set, --listen-client-urls serves only gRPC."),
        Urls("listen-metrics-urls", "", "Additional URLs on which to serve /metrics and the health checks."),
        Urls("initial-advertise-peer-urls", "http://localhost:2380",
            "Comma-separated URLs at which other members reach this member."),
        Urls("advertise-client-urls", "http://localhost:2379",
            "Comma-separated URLs at which clients reach this member. Required if --listen-client-urls is set."),
        Count("heartbeat-interval", "100", "Milliseconds between the leader's heartbeats."),
        Count("election-timeout", "1000",
            "Milliseconds that a follower waits for the leader before it starts an election. Must be at least 5 " +
            "times --heartbeat-interval."),
        Switch("initial-election-tick-advance", "true", "Shorten the wait for the first election after start-up."),
        Switch("pre-vote", "true",
            "Start an election only if a majority would vote for this member, so that a rejoining member does not " +
            "disrupt the leader."),
        Count("leader-priority", "0",
            "The leader hands over to a healthy member with a higher priority. Any member can still be elected. Not " +
            "an etcd flag."),
        Duration("raft-read-timeout", "5s", "Read timeout of peer connections. Values below 5s are raised to 5s."),
        Duration("raft-write-timeout", "5s", "Write timeout of peer connections. Values below 5s are raised to 5s."),
    ];

    private static Flag[] StorageFlags() =>
    [
        Text("data-dir", "", "Directory for this member's data. Defaults to NAME.etcd, where NAME is --name."),
        Text("wal-dir", "", "Directory for the write-ahead log (WAL). Defaults to member/wal in the data directory."),
        Count("snapshot-count", "10000",
            "Number of applied entries between Raft snapshots. A snapshot allows older log entries to be discarded."),
        Count("snapshot-catchup-entries", "5000",
            "Number of applied entries kept in memory, so that slow followers can catch up. Below 5000, no further " +
            "entries are kept for a voter that is down."),
        Count("max-snapshots", "5", "Number of Raft snapshot files to keep; 0 keeps all."),
        Count("max-wals", "5", "Number of WAL files to keep; 0 keeps all."),
        Text("data-marker", "",
            "Path of a marker file outside the data directory, created once the member has data. If the marker " +
            "exists but the data is missing, the member refuses to start. Not an etcd flag."),
        Number("quota-backend-bytes", "0",
            "Database size in bytes at which writes are refused. 0 means 2 GiB; a negative value disables the quota."),
        Duration("backend-batch-interval", "0s",
            "Maximum delay before applied changes are committed to the database file; 0 means 500ms."),
        Number("backend-batch-limit", "0",
            "Maximum number of changes in one commit to the database file; 0 means 10000."),
        Text("backend-bbolt-freelist-type", "map",
            "Data structure that tracks free pages: map or array.")
            .Ignored("kv-node has only one free list type"),
        Count("bootstrap-defrag-threshold-megabytes", "0",
            "Defragment at start-up if that would free at least this many megabytes; 0 never does."),
        Switch("memory-mlock", "false",
            "Lock the process's memory to prevent swapping.").Ignored("kv-node does not lock memory"),
        Switch("unsafe-no-fsync", "false", "Do not sync writes to disk. A crash can then lose acknowledged writes."),
    ];

    private static Flag[] RequestFlags() =>
    [
        Count("max-txn-ops", "128", "Maximum number of operations in one transaction."),
        Count("max-request-bytes", "1572864", "Maximum size of a request, in bytes."),
        Count("max-concurrent-streams", "4294967295", "Maximum number of concurrent calls on one client connection."),
        Count("max-requests-in-flight", "0",
            "Maximum number of concurrent calls from all clients; further calls fail with ResourceExhausted. 0 means " +
            "one call per 32 KiB of memory, but at least 5000. These methods are not counted: " +
            $"{ApiMethods.PriorityNames}. Not an etcd flag."),
        Count("max-bytes-in-flight", "0",
            "Maximum total size in bytes of requests above 4 KiB that are in flight. A call that would exceed the " +
            "limit is refused. 0 means a twelfth of the memory. Not an etcd flag."),
        Count("max-connection-bytes-in-flight", "0",
            "Like --max-bytes-in-flight, but for one client connection. 0 means half of that limit. Not an etcd flag."),
        Duration("grpc-keepalive-min-time", "5s", "Minimum time between a client's pings.")
            .Ignored("kv-node does not limit pings"),
        Duration("grpc-keepalive-interval", "2h", "How often to ping an idle client; 0 disables pings."),
        Duration("grpc-keepalive-timeout", "20s",
            "How long to wait for the reply to a ping before closing the connection."),
        Switch("socket-reuse-port", "false", "Let other processes listen on the same ports.")
            .Ignored("kv-node does not share its ports"),
        Switch("socket-reuse-address", "false", "Allow listening on a port that still has connections in TIME_WAIT.")
            .Ignored("always enabled"),
        Duration("watch-progress-notify-interval", "10m",
            "How often to send progress notifications to idle watchers that requested them."),
        Duration("warning-apply-duration", "100ms", "Log a warning if applying an entry takes longer than this."),
        Duration("warning-unary-request-duration", "300ms", "Log a warning if a unary request takes longer than this."),
        Switch("enable-grpc-gateway", "true", "Also serve the API as JSON over HTTP."),
        List("cors", "*", "Comma-separated origins from which browsers may send requests (CORS)."),
        List("host-whitelist", "*",
            "Comma-separated host names allowed in the Host header of HTTP requests without TLS."),
    ];

    private static Flag[] ClusterFlags() =>
    [
        Text("initial-cluster", "default=http://localhost:2380",
            "Members of the cluster at first start, as comma-separated NAME=PEER-URL pairs."),
        Text("initial-cluster-state", "new",
            "Set to new to create a cluster, or to existing to join one.").OneOf("new", "existing"),
        Text("initial-cluster-token", "etcd-cluster",
            "Token that distinguishes a new cluster from others with the same members."),
        Switch("strict-reconfig-check", "true",
            "Refuse membership changes that could leave the cluster without a quorum."),
        Count("max-learners", "1",
            "How many learners the cluster may have at a time; checked by the member that is asked to add one."),
        Switch("force-new-cluster", "false",
            "Restart as a single-member cluster and remove all other members. Use this only if they are permanently " +
            "lost."),
        Switch("verify-peer-processes", "true",
            "Refuse a process that claims a member's ID unless it answers at that member's peer URL. If this is off, " +
            "a process on a copy of a member's data can make the cluster lose writes. Not an etcd flag."),
        Text("announced-version", ProductText.ServerVersion,
            "The etcd version that this member reports. Not an etcd flag."),
        Text("max-cluster-version", "3.5",
            "The highest cluster and storage version that this member sets as leader: 3.5, 3.6 or 3.7. An older etcd "
            + "can then use the data only after a downgrade. Not an etcd flag.").OneOf("3.5", "3.6", "3.7"),
        Duration("downgrade-check-time", "5s",
            "How often to check whether a downgrade has finished; 0 disables the check."),
        Text("v2-deprecation", "write-only", "If the data directory holds API v2 keys, kv-node refuses to start. Set "
            + "write-only-drop-data or gone to start anyway and drop the keys.")
            .OneOf("not-yet", "write-only", "write-only-skip-check", "write-only-drop-data", "gone"),
    ];

    private static Flag[] DiscoveryFlags() =>
    [
        List("discovery-endpoints", "",
            "Endpoints of the discovery service, an etcd cluster through which members find each other.").Unsupported(),
        Text("discovery-token", "", "Name under which the members register with the discovery service.").Discovery(),
        Duration("discovery-dial-timeout", "2s", "Timeout for connecting to the discovery service.").Discovery(),
        Duration("discovery-request-timeout", "5s", "Timeout for requests to the discovery service.").Discovery(),
        Duration("discovery-keepalive-time", "2s", "How often to ping the discovery service.").Discovery(),
        Duration("discovery-keepalive-timeout", "6s", "Timeout for pings to the discovery service.").Discovery(),
        Switch("discovery-insecure-transport", "true", "Connect to the discovery service without TLS.").Discovery(),
        Switch("discovery-insecure-skip-tls-verify", "false",
            "Do not verify the discovery service's certificate.").Discovery(),
        Text("discovery-cert", "", "Client certificate for the discovery service.").Discovery(),
        Text("discovery-key", "", "Private key for --discovery-cert.").Discovery(),
        Text("discovery-cacert", "", "CA bundle for verifying the discovery service.").Discovery(),
        Text("discovery-user", "", "User name for the discovery service.").Discovery() with { IsSecret = true },
        Text("discovery-password", "", "Password for --discovery-user.").Discovery() with { IsSecret = true },
        Text("discovery-fallback", "exit", "What to do if discovery fails.").OneOf("exit", "proxy").Discovery(),
        Text("discovery-srv", "", "Domain whose DNS SRV records list the members, instead of --initial-cluster."),
        Text("discovery-srv-name", "", "Suffix of the SRV record names."),
    ];

    private static Flag[] SecurityFlags() =>
    [
        Text("cert-file", "",
            "Server certificate for client connections, followed by any intermediate certificates. All certificate " +
            "and key files are in PEM format and are reloaded when they change."),
        Text("key-file", "", "Private key for --cert-file."),
        Text("client-cert-file", "",
            "Certificate that this member presents when it acts as a client. Defaults to --cert-file."),
        Text("client-key-file", "", "Private key for --client-cert-file."),
        Switch("client-cert-auth", "false",
            "Require clients to present a certificate. If authentication is enabled, the certificate's common name " +
            "is the user name."),
        Text("client-crl-file", "", "Revocation list for client certificates, in PEM or DER format."),
        List("client-cert-allowed-hostname", "",
            "Accept only client certificates that are valid for one of these comma-separated host names."),
        List("client-cert-allowed-cn", "",
            "Accept only client certificates with one of these comma-separated common names. etcd has this setting " +
            "only in its configuration file."),
        Text("trusted-ca-file", "",
            "CA bundle for verifying client certificates. If set, every client must present a certificate."),
        Switch("auto-tls", "false",
            "If --cert-file is not set, generate a self-signed certificate in DATA-DIR/fixtures/client."),
        Text("peer-cert-file", "", "Certificate that this member presents to other members."),
        Text("peer-key-file", "", "Private key for --peer-cert-file."),
        Text("peer-client-cert-file", "",
            "Certificate for outgoing connections to other members. Defaults to --peer-cert-file."),
        Text("peer-client-key-file", "", "Private key for --peer-client-cert-file."),
        Switch("peer-client-cert-auth", "false", "Require other members to present a certificate."),
        Text("peer-trusted-ca-file", "", "CA bundle for verifying the certificates of other members."),
        Switch("peer-auto-tls", "false",
            "If --peer-cert-file is not set, generate a self-signed certificate in DATA-DIR/fixtures/peer."),
        Count("self-signed-cert-validity", "1", "Lifetime of generated self-signed certificates, in years."),
        Text("peer-crl-file", "", "Revocation list for peer certificates, in PEM or DER format."),
        List("peer-cert-allowed-cn", "",
            "Accept only peer certificates with one of these comma-separated common names."),
        List("peer-cert-allowed-hostname", "",
            "Accept only peer certificates that are valid for one of these comma-separated host names."),
        List("cipher-suites", "",
            "Comma-separated TLS 1.2 cipher suites to allow. If empty, the system's defaults apply."),
        Switch("peer-skip-client-san-verification", "false",
            "Do not check that a connecting member's address matches its certificate."),
        Text("tls-min-version", "TLS1.2",
            "Lowest TLS version to allow: TLS1.2 or TLS1.3.").OneOf("", "TLS1.2", "TLS1.3"),
        Text("tls-max-version", "", "Highest TLS version to allow: TLS1.2 or TLS1.3.").OneOf("", "TLS1.2", "TLS1.3"),
    ];

    private static Flag[] AuthFlags() =>
    [
        Text("auth-token", "simple",
            "Type of authentication token: simple, or jwt,sign-method=METHOD,pub-key=FILE,priv-key=FILE,ttl=TIME."),
        Count("bcrypt-cost", "10", "Cost of bcrypt password hashes, from 4 to 31. Other values fall back to 10."),
        Count("auth-token-ttl", "300", "Seconds until an unused simple token expires; 0 means 300."),
    ];

    private static Flag[] CompactionFlags() =>
    [
        Text("auto-compaction-mode", "periodic",
            "Whether --auto-compaction-retention is a duration (periodic) or a number of revisions (revision).")
            .OneOf("", "periodic", "revision"),
        Text("auto-compaction-retention", "0",
            "How much history to keep: a duration in periodic mode (a plain number means hours), or a number of " +
            "revisions in revision mode. 0 disables automatic compaction."),
        Switch("compact-before-full", "false",
            "Compact the oldest history, only as far as needed, before it fills the quota or the memory. Not an " +
            "etcd flag."),
        Number("compaction-batch-limit", "1000",
            "Number of revisions processed in one compaction batch; 0 means 1000."),
        Duration("compaction-sleep-interval", "10ms", "Pause between compaction batches.")
            .Ignored("a compaction chooses its own pauses while clients write"),
        Duration("corrupt-check-time", "0s",
            "How often the leader checks for corruption by comparing each member's hash of all keys; 0 disables the " +
            "check."),
        Duration("compact-hash-check-time", "1m",
            "How often the leader compares the hashes that members computed during compaction."),
        Duration("data-check-time", "12h",
            "The longest time in which a member reads its files back from the disk, and how often it compares its " +
            "hash with the other members'; 0 disables both. Not an etcd flag."),
        Text("feature-gates", "", "Feature gates to enable or disable, in the form A=true,B=false."),
        Switch("experimental-initial-corrupt-check", "true",
            "At start-up, compare this member's data with the other members'. The etcd 3.5 flag for the feature gate " +
            "InitialCorruptCheck."),
        Switch("experimental-compact-hash-check-enabled", "true",
            "Compare the hashes that members computed during compaction. The etcd 3.5 flag for the feature gate " +
            "CompactHashCheck."),
        Switch("experimental-enable-lease-checkpoint", "false",
            "The etcd 3.5 flag for the feature gate LeaseCheckpoint."),
        Switch("experimental-enable-lease-checkpoint-persist", "false",
            "The etcd 3.5 flag for the feature gate LeaseCheckpointPersist."),
        Switch("experimental-set-member-localaddr", "false",
            "The etcd 3.6 flag for the feature gate SetMemberLocalAddr."),
        Switch("experimental-stop-grpc-service-on-defrag", "false",
            "The etcd 3.5 flag for the feature gate StopGRPCServiceOnDefrag."),
        Switch("experimental-txn-mode-write-with-shared-buffer", "true",
            "The etcd 3.5 flag for the feature gate TxnModeWriteWithSharedBuffer."),
    ];

    private static Flag[] LogFlags() =>
    [
        Text("logger", "zap", "Logger to use: zap or capnslog.").OneOf("", "zap", "capnslog")
            .Ignored("kv-node has only one logger"),
        List("log-outputs", "default",
            "Comma-separated log destinations: default, stderr, stdout, systemd/journal or file paths."),
        Text("log-level", "info", "Lowest level to log: debug, info, warn, error, panic or fatal."),
        Text("log-format", "json", "Format of log lines: json or console.").OneOf("", "json", "console"),
        Switch("enable-log-rotation", "false", "Rotate the log file. --log-outputs must name exactly one file."),
        Text("log-rotation-config-json", Rotation,
            "Log rotation settings, as JSON: the file size in MiB, and for how many days and how many old files to " +
            "keep (0 means no limit)."),
    ];

    private static Flag[] MetricFlags() =>
    [
        Text("metrics", "basic",
            "Which metrics to export: basic, or extensive to add histograms of gRPC call durations."),
        Switch("enable-pprof", "false", "Serve Go profiling data.").Ignored("kv-node is not a Go program"),
        Switch("enable-distributed-tracing", "false", "Export traces over OTLP."),
        Text("distributed-tracing-address", "localhost:4317", "Address (host:port) of the OTLP gRPC collector."),
        Text("distributed-tracing-service-name", "etcd", "Service name in exported traces."),
        Text("distributed-tracing-instance-id", "", "Instance ID in exported traces. Defaults to the member's name."),
        Number("distributed-tracing-sampling-rate", "0",
            "Number of traces to sample per million started by this member. Traces started by a client follow the " +
            "client's sampling decision."),
    ];

    private static Flag[] StartFlags() =>
    [
        Text("config-file", "",
            "YAML file to read all settings from. If set, other flags and ETCD_* variables are ignored."),
        Switch("version", "false", "Print the version and exit."),
    ];

    private static Flag Experimental(string name) => Former($"experimental-{name}", name);

    private static Flag Former(string name, string successor)
    {
        Flag now = Present.Single(flag => flag.Name == successor);
        return new Flag("", name, now.Kind, now.Default, $"An older name of --{successor}.")
        {
            State = FlagState.Former,
            Successor = successor,
        };
    }

    private static IEnumerable<Flag> GoneFlags() =>
    [
        Switch("debug", "false", "Log at debug level.").Gone("use --log-level=debug"),
        Text("log-package-levels", "", "Log levels of single Go packages.").Gone("use --log-level"),
        Switch("enable-v2", "false", "Serve API v2.").Gone(),
        Text("experimental-enable-v2v3", "", "Emulate API v2 on top of the v3 store.").Gone(),
        Text("discovery", "", "URL of a v2 discovery service.").Unsupported(),
        Text("discovery-proxy", "", "HTTP proxy for the v2 discovery service.").Gone() with { IsSecret = true },
        Text("proxy", "off", "Run as a proxy for API v2.").OneOf("off", "readonly", "on").Unsupported(),
        Count("proxy-failure-wait", "5000", "Milliseconds for which the v2 proxy avoids a failed endpoint.").Gone(),
        Count("proxy-refresh-interval", "30000", "Milliseconds between the v2 proxy's endpoint refreshes.").Gone(),
        Count("proxy-dial-timeout", "1000", "Connect timeout of the v2 proxy, in milliseconds.").Gone(),
        Count("proxy-write-timeout", "5000", "Write timeout of the v2 proxy, in milliseconds.").Gone(),
        Count("proxy-read-timeout", "0", "Read timeout of the v2 proxy, in milliseconds.").Gone(),
    ];

    private static IEnumerable<Flag> UsageFlags() =>
    [
        Count("usage-prefix-depth", "2",
            "Levels of a key prefix in the metrics and on the status page; 0 shows no prefixes. Not an etcd flag."),
        Switch("usage-public-names", "false",
            "Names callers and key prefixes in the metrics, which need no login. Not an etcd flag."),
        Text("prefix-quotas-file", "",
            "YAML file with quotas for key prefixes. It is read again every second. Not an etcd flag."),
        Text("audit-log-output", "",
            "Turns the audit log on: stdout, or the path of a file. Not an etcd flag."),
        List("audit-log-read-prefixes", "",
            "Key prefixes whose reads and watches are also written to the audit log. Not an etcd flag."),
        Count("audit-log-max-size", "100", "Size in MiB at which the audit log's file is rotated. Not an etcd flag."),
        Count("audit-log-max-backups", "10",
            "Number of rotated files of the audit log to keep; 0 keeps all. Not an etcd flag."),
    ];

    private static IEnumerable<Flag> RemovedFlags() =>
        RemovedNames.Select(name => Switch(name, "false", "Obsolete.") with { State = FlagState.Removed });

    private static Flag Text(string name, string value, string description) =>
        new("", name, FlagKind.Text, value, description);

    private static Flag Switch(string name, string value, string description) =>
        new("", name, FlagKind.Switch, value, description);

    private static Flag Number(string name, string value, string description) =>
        new("", name, FlagKind.Number, value, description);

    private static Flag Count(string name, string value, string description) =>
        new("", name, FlagKind.Count, value, description);

    private static Flag Duration(string name, string value, string description) =>
        new("", name, FlagKind.Duration, value, description);

    private static Flag Urls(string name, string value, string description) =>
        new("", name, FlagKind.Urls, value, description);

    private static Flag List(string name, string value, string description) =>
        new("", name, FlagKind.List, value, description);

    private static Flag Ignored(this Flag flag, string reason) =>
        flag with { State = FlagState.Ignored, Reason = reason };

    private static Flag Discovery(this Flag flag) => flag.Ignored("kv-node does not use a discovery service");

    private static Flag Unsupported(this Flag flag) =>
        flag with { State = FlagState.Unsupported, Reason = "a member that has data already knows its cluster" };

    private static Flag Gone(this Flag flag, string reason = "kv-node, like etcd 3.6, does not serve API v2") =>
        flag with { State = FlagState.Gone, Reason = reason };

    private static Flag OneOf(this Flag flag, params string[] choices) => flag with { Choices = choices };
}
