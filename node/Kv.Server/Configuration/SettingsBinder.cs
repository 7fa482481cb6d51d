using System.Globalization;
using Kv.Files;
using Kv.Primitives;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Configuration;

/// <summary>Maps validated settings to the node's configuration records.</summary>
internal static class SettingsBinder
{
    private const long DefaultQuotaBytes = 2L * 1024 * 1024 * 1024;
    private const int DefaultBatchOperations = 10_000;
    private const int DefaultCompactionBatch = 1000;
    private const int BcryptCostMin = 4;
    private const int BcryptCostMax = 31;
    private const int DefaultBcryptCost = 10;

    // etcd commits every 100 ms. Each commit rewrites the same few branch and meta pages, so rarer commits write about
    // a third less to the database file. The WAL has every write before it is acknowledged, whatever this interval is.
    private static readonly TimeSpan DefaultBatchInterval = TimeSpan.FromMilliseconds(500);

    // A large batch gains little from waiting that long. The quota also sees only committed rows, so a busy member
    // would pass its quota by half a second of writes. An interval that a user has set applies without this exception.
    private const long DefaultEarlyCommitBytes = 256 * 1024;

    private static readonly TimeSpan DefaultTokenLifetime = TimeSpan.FromMinutes(5);

    // The revision is sampled ten times per retention, and a timer needs at least a millisecond.
    private static readonly TimeSpan RetentionMin = TimeSpan.FromMilliseconds(10);

    // An idle peer sends only three link heartbeats in this time. etcd has the same minimum.
    private static readonly TimeSpan PeerTimeoutMin = TimeSpan.FromSeconds(5);

    public static NodeConfiguration Bind(Settings settings)
    {
        var gates = FeatureGates.Read(settings);
        return new NodeConfiguration
        {
            Member = Member(settings),
            Bootstrap = Bootstrap(settings),
            Timing = Timing(settings),
            Limits = Limits(settings),
            Storage = Storage(settings),
            Compaction = Compaction(settings),
            Corruption = Corruption(settings, gates),
            Log = LogBinder.Bind(settings),
            Http = new HttpSettings
            {
                Origins = settings.List("cors"),
                Hosts = settings.List("host-whitelist"),
                HasGateway = settings.Switch("enable-grpc-gateway"),
            },
            Auth = Auth(settings),
            Tls = TlsBinder.Bind(settings),
            Features = gates,
            Usage = UsageSettings.Bind(settings),
            HasExtensiveMetrics = settings.Text("metrics") == "extensive",
        };
    }

    private static MemberSettings Member(Settings settings) => new()
    {
        Name = settings.Text("name"),
        ListenPeerUrls = settings.Urls("listen-peer-urls"),
        ListenClientUrls = settings.Urls("listen-client-urls"),
        ListenClientHttpUrls = settings.Urls("listen-client-http-urls"),
        ListenMetricsUrls = settings.Urls("listen-metrics-urls"),
        AdvertisePeerUrls = settings.Urls("initial-advertise-peer-urls"),
        AdvertiseClientUrls = settings.Urls("advertise-client-urls"),
        AnnouncedVersion = settings.Text("announced-version"),
        VerifiesPeerProcesses = settings.Switch("verify-peer-processes"),
        ClusterVersionMax = settings.Text("max-cluster-version"),
    };

    private static BootstrapSettings Bootstrap(Settings settings)
    {
        // BootstrapRules.Check reports faults in the list, because they matter only for a member without data.
        return new BootstrapSettings
        {
            Members = InitialCluster.ReadMembers(settings.Text("initial-cluster"), faults: []),
            IsNewCluster = settings.Text("initial-cluster-state") == "new",
            Token = settings.Text("initial-cluster-token"),
            IsStrictAboutReconfiguration = settings.Switch("strict-reconfig-check"),
            LearnersMax = settings.Count("max-learners"),
            DropsV2Keys = settings.Text("v2-deprecation") is "write-only-drop-data" or "gone",
            ForcesNewCluster = settings.Switch("force-new-cluster"),
        };
    }

    private static TimingSettings Timing(Settings settings) => new()
    {
        Heartbeat = TimeSpan.FromMilliseconds(settings.Count("heartbeat-interval")),
        Election = TimeSpan.FromMilliseconds(settings.Count("election-timeout")),
        SkipsFirstTicks = settings.Switch("initial-election-tick-advance"),
        HasPreVote = settings.Switch("pre-vote"),
        LeaderPriority = settings.Count("leader-priority"),
        PeerRead = AtLeast(PeerTimeoutMin, settings.Duration("raft-read-timeout")),
        PeerWrite = AtLeast(PeerTimeoutMin, settings.Duration("raft-write-timeout")),
        WatchProgress = settings.Duration("watch-progress-notify-interval"),
        SlowApply = settings.Duration("warning-apply-duration"),
        SlowRequest = settings.Duration("warning-unary-request-duration"),
        DowngradeCheck = settings.Duration("downgrade-check-time") is var check && check > TimeSpan.Zero ? check : null,
    };

    private static RequestLimits Limits(Settings settings)
    {
        var interval = settings.Duration("grpc-keepalive-interval");
        var timeout = settings.Duration("grpc-keepalive-timeout");
        return new RequestLimits
        {
            TxnOperationsMax = settings.Count("max-txn-ops"),
            RequestBytesMax = settings.Count("max-request-bytes"),
            ConcurrentStreamsMax = settings.Count("max-concurrent-streams"),
            RequestsInFlightMax = NullIfZero(settings.Count("max-requests-in-flight")),
            BytesInFlightMax = NullIfZero(settings.Integer("max-bytes-in-flight")),
            ConnectionBytesInFlightMax = NullIfZero(settings.Integer("max-connection-bytes-in-flight")),
            KeepAliveInterval = interval > TimeSpan.Zero && timeout > TimeSpan.Zero ? interval : null,
            KeepAliveTimeout = timeout,
        };
    }

    public static StorageSettings Storage(Settings settings)
    {
        string directory = UserFile.Clean(settings.Text("data-dir"));
        string walDirectory = UserFile.Clean(settings.Text("wal-dir"));
        long quota = settings.Integer("quota-backend-bytes");
        var interval = settings.Duration("backend-batch-interval");
        bool isIntervalSet = interval > TimeSpan.Zero;
        int operations = settings.Count("backend-batch-limit");
        return new StorageSettings
        {
            DataDirectory = directory.Length == 0 ? $"{settings.Text("name")}.etcd" : directory,
            DedicatedWalDirectory = walDirectory.Length == 0 ? null : walDirectory,
            DataMarker = settings.Text("data-marker") is { Length: > 0 } marker ? marker : null,
            SnapshotEntries = settings.Integer("snapshot-count"),
            CatchUpEntries = settings.Integer("snapshot-catchup-entries"),
            SnapshotFilesMax = NullIfZero(settings.Count("max-snapshots")),
            LogFilesMax = NullIfZero(settings.Count("max-wals")),
            QuotaBytes = quota == 0 ? DefaultQuotaBytes : quota < 0 ? null : quota,
            DefragThresholdBytes = (long)settings.Count("bootstrap-defrag-threshold-megabytes") << 20,
            BatchInterval = isIntervalSet ? interval : DefaultBatchInterval,
            EarlyCommitBytes = isIntervalSet ? long.MaxValue : DefaultEarlyCommitBytes,
            BatchOperationsMax = operations == 0 ? DefaultBatchOperations : operations,
            IsSyncSkipped = settings.Switch("unsafe-no-fsync"),
        };
    }

    private static CompactionSettings Compaction(Settings settings)
    {
        int batch = settings.Count("compaction-batch-limit");
        return new CompactionSettings
        {
            Auto = Auto(settings),
            CompactsBeforeFull = settings.Switch("compact-before-full"),
            BatchRevisions = batch == 0 ? DefaultCompactionBatch : batch,
        };
    }

    private static CorruptionSettings Corruption(Settings settings, FeatureGates gates)
    {
        TimeSpan current = settings.Duration("corrupt-check-time");
        TimeSpan data = settings.Duration("data-check-time");
        return new CorruptionSettings
        {
            HasInitialCheck = gates.IsOn(FeatureGates.InitialCorruptCheck),
            CompactionInterval = gates.IsOn(FeatureGates.CompactHashCheck)
                ? settings.Duration("compact-hash-check-time")
                : null,
            CurrentInterval = current > TimeSpan.Zero ? current : null,
            DataCheckTime = data > TimeSpan.Zero ? data : null,
        };
    }

    private static AutoCompaction Auto(Settings settings)
    {
        const string Name = "auto-compaction-retention";
        string text = settings.Text(Name);
        bool isByAge = settings.Text("auto-compaction-mode") != "revision";
        bool isNumber = long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long count)
            && count >= 0;
        if (text.Length == 0 || (isNumber && count == 0))
            return new AutoCompaction.Off();
        if (isNumber && !isByAge)
            return new AutoCompaction.ByRevisions(count);
        if (!GoDuration.TryParse(isNumber ? $"{count}h" : text, out TimeSpan age))
            settings.AddFaults(Name, $"error parsing CompactionRetention: invalid duration \"{text}\"");
        else if (isByAge && age > TimeSpan.Zero)
            return new AutoCompaction.ByAge(AtLeast(RetentionMin, age));
        else if (age != TimeSpan.Zero)
            settings.Replace(Name, "0"); // In revision mode, etcd keeps one revision per nanosecond: in effect, all.
        return new AutoCompaction.Off();
    }

    private static AuthSettings Auth(Settings settings)
    {
        int cost = settings.Count("bcrypt-cost");
        bool isValid = cost is >= BcryptCostMin and <= BcryptCostMax;
        if (!isValid)
        {
            settings.Notices.Add(new(
                LogLevel.Warning,
                "use default bcrypt cost instead of the invalid given cost",
                "given-cost",
                settings.Text("bcrypt-cost")));
        }

        return new AuthSettings
        {
            BcryptCost = isValid ? cost : DefaultBcryptCost,
            TokenLifetime = settings.Count("auth-token-ttl") is > 0 and int seconds
                ? TimeSpan.FromSeconds(seconds)
                : DefaultTokenLifetime,
        };
    }

    private static TimeSpan AtLeast(TimeSpan least, TimeSpan requested) => requested < least ? least : requested;

    private static int? NullIfZero(int value) => value == 0 ? null : value;

    private static long? NullIfZero(long value) => value == 0 ? null : value;
}
