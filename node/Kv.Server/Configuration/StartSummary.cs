using Kv.Primitives;
using Field = System.Collections.Generic.KeyValuePair<string, object?>;

namespace Kv.Server.Configuration;

/// <summary>The fields of the log line "starting an etcd server". Support tools read them, so names and types are
/// those of etcd 3.5 to 3.7. kv-node adds <c>release</c> and <c>runtime</c>.</summary>
internal sealed class StartSummary(Settings settings, NodeConfiguration configuration, bool hasData)
{
    public IReadOnlyList<Field> ToFields() => [.. Program(), .. Member(), .. Cluster(), .. Upkeep(), .. Discovery()];

    private static Field[] Program() =>
    [
        new("etcd-version", ProductText.ServerVersion),
        new("release", NodeVersions.Release),
        new("git-sha", ProductText.Revision),
        new("go-version", "none"),
        new("runtime", ProductText.Runtime),
        new("go-os", ProductText.Platform),
        new("go-arch", ProductText.Architecture),
        new("max-cpu-set", Environment.ProcessorCount),
        new("max-cpu-available", Environment.ProcessorCount),
    ];

    private Field[] Member() =>
    [
        new("member-initialized", hasData),
        new("name", configuration.Member.Name),
        new("data-dir", configuration.Storage.DataDirectory),
        new("wal-dir", ValueOf("wal-dir")),
        new("wal-dir-dedicated", ValueOf("wal-dir")),
        new("member-dir", Path.Combine(configuration.Storage.DataDirectory, "member")),
        new("force-new-cluster", configuration.Bootstrap.ForcesNewCluster),
        new("heartbeat-interval", configuration.Timing.Heartbeat),
        new("election-timeout", configuration.Timing.Election),
        .. Flags(
            "initial-election-tick-advance", "snapshot-count", "max-wals", "max-snapshots", "snapshot-catchup-entries",
            "initial-advertise-peer-urls", "listen-peer-urls", "advertise-client-urls", "listen-client-urls",
            "listen-metrics-urls", "cors", "host-whitelist"),
        new("local-address", ""),
    ];

    private Field[] Cluster() =>
    [
        new("initial-cluster", hasData ? "" : string.Join(',', configuration.Bootstrap.Members
            .SelectMany(member => member.PeerUrls.Select(url => $"{member.Name}={url}"))
            .Order(StringComparer.Ordinal))),
        new("initial-cluster-state", ValueOf("initial-cluster-state")),
        new("initial-cluster-token", hasData ? "" : configuration.Bootstrap.Token),
        new("quota-backend-bytes", configuration.Storage.QuotaBytes ?? ValueOf("quota-backend-bytes")),
        .. Flags(
            "max-request-bytes", "max-concurrent-streams", "pre-vote", "feature-gates", "max-learners",
            "v2-deprecation"),
    ];

    private Field[] Upkeep() =>
    [
        new("initial-corrupt-check", configuration.Corruption.HasInitialCheck),
        new("corrupt-check-time-interval", ValueOf("corrupt-check-time")),
        new("compact-check-time-enabled", configuration.Corruption.CompactionInterval is not null),
        new("compact-check-time-interval", ValueOf("compact-hash-check-time")),
        new("auto-compaction-mode", ValueOf("auto-compaction-mode")),
        new("auto-compaction-retention", Retention),
        new("auto-compaction-interval", Retention),
        new("downgrade-check-interval", ValueOf("downgrade-check-time")),
    ];

    private Field[] Discovery() =>
    [
        new("discovery-url", ValueOf("discovery")),
        new("discovery-endpoints", settings.Text("discovery-endpoints")),
        .. Flags(
            "discovery-proxy", "discovery-token", "discovery-dial-timeout", "discovery-request-timeout",
            "discovery-keepalive-time", "discovery-keepalive-timeout", "discovery-insecure-transport",
            "discovery-insecure-skip-tls-verify", "discovery-cert", "discovery-key", "discovery-cacert",
            "discovery-user"),
    ];

    private object Retention => configuration.Compaction.Auto switch
    {
        AutoCompaction.ByAge age => age.Retention,
        AutoCompaction.ByRevisions revisions => $"{revisions.Retention}ns", // etcd logs this number as a duration
        _ => TimeSpan.Zero,
    };

    private IEnumerable<Field> Flags(params string[] names) => names.Select(name => new Field(name, ValueOf(name)));

    private object ValueOf(string name) => FlagTable.Find(name)! switch
    {
        { Kind: FlagKind.Switch } => settings.Switch(name),
        { Kind: FlagKind.Number or FlagKind.Count } => settings.Integer(name),
        { Kind: FlagKind.Duration } => settings.Duration(name),
        { Kind: FlagKind.Urls } => settings.Urls(name),
        { Kind: FlagKind.List } => settings.List(name),
        var flag => flag.Show(settings.Text(name)),
    };
}
