using Kv.Primitives;
using Kv.Server.Configuration;

namespace Kv.Server.Metrics;

/// <summary>Metrics for this member's identity and its state in the cluster.</summary>
public sealed class ServerMetrics
{
    private readonly ScalarFamily<Gauge> _id;
    private readonly ScalarFamily<Gauge> _clusterVersion;
    private readonly ScalarFamily<Gauge> _features;
    private readonly ScalarFamily<Gauge> _alarms;

    public ServerMetrics(MetricRegistry registry)
    {
        Role = new RoleMetrics(registry);
        Proposals = new ProposalMetrics(registry);
        _id = registry.GaugeFamily("etcd_server_id", "This member's ID, as a label.", "server_id");
        _clusterVersion = registry.GaugeFamily(
            "etcd_cluster_version", "The cluster version, as a label.", "cluster_version");
        _features = registry.GaugeFamily(
            "etcd_server_feature_enabled", "1 if the feature gate is enabled, otherwise 0.", "name", "stage");
        _alarms = registry.GaugeFamily(
            "etcd_debugging_server_alarms", "1 while the alarm is active.", "server_id", "alarm_type");
        QuotaBytes = registry.Gauge("etcd_server_quota_backend_bytes", "Database size at which writes are refused.");
        AuthRevision = registry.Gauge("etcd_debugging_auth_revision", "Revision of users and roles.");
        SnapshotsBeingApplied = registry.Gauge(
            "etcd_server_snapshot_apply_in_progress_total", "1 while a snapshot from the leader is being applied.");
        registry.GaugeFamily("etcd_server_version", "This server's version, as a label.", "server_version")
            .With(ProductText.ServerVersion).Set(1);
        registry.GaugeFamily(
            "etcd_server_go_version", "The .NET runtime version, as a label.", "server_go_version")
            .With(ProductText.Runtime).Set(1);
        registry.GaugeFamily(
            "kv_node_build_info", "The release and the etcd version, as labels.", "release", "etcd_version")
            .With(NodeVersions.Release, ProductText.ServerVersion).Set(1);
    }

    public RoleMetrics Role { get; }

    public ProposalMetrics Proposals { get; }

    public Gauge QuotaBytes { get; }

    public Gauge AuthRevision { get; }

    public Gauge SnapshotsBeingApplied { get; }

    /// <param name="id">The member ID, in hexadecimal.</param>
    public void SetId(string id) => _id.With(id).Set(1);

    /// <param name="version">Major and minor: <c>3.7</c>.</param>
    public void SetClusterVersion(string version)
    {
        _clusterVersion.Clear();
        _clusterVersion.With(version).Set(1);
    }

    public void SetFeatures(FeatureGates features)
    {
        foreach (var gate in features.All)
            _features.With(gate.Name, gate.Stage).Set(gate.IsOn);
    }

    /// <param name="memberId">The member ID, in hexadecimal.</param>
    /// <param name="alarm">The alarm's API name: <c>NOSPACE</c> or <c>CORRUPT</c>.</param>
    public void SetAlarm(string memberId, string alarm, bool isRaised) => _alarms.With(memberId, alarm).Set(isRaised);
}

/// <summary>Metrics for this member's Raft role.</summary>
public sealed class RoleMetrics(MetricRegistry registry)
{
    public Gauge HasLeader { get; } = registry.Gauge(
        "etcd_server_has_leader", "1 if this member has a leader, otherwise 0.");

    public Gauge IsLeader { get; } = registry.Gauge(
        "etcd_server_is_leader", "1 if this member is the leader, otherwise 0.");

    public Gauge IsLearner { get; } = registry.Gauge(
        "etcd_server_is_learner", "1 if this member is a learner, otherwise 0.");

    public Counter LeaderChanges { get; } = registry.Counter(
        "etcd_server_leader_changes_seen_total", "Leader changes seen by this member.");

    public Counter Contradictions { get; } = registry.Counter(
        "kv_node_contradictions_total", "Raft messages from peers that contradict this member's log.");

    public Counter HeartbeatFailures { get; } = registry.Counter(
        "etcd_server_heartbeat_send_failures_total", "Heartbeats that the leader sent late.");

    public Counter Promotions { get; } = registry.Counter(
        "etcd_server_learner_promote_successes", "Learners promoted while this member was the leader.");

    public ScalarFamily<Counter> PromotionFailures { get; } = registry.CounterFamily(
        "etcd_server_learner_promote_failures", "Promotions refused while this member was the leader.", "Reason");
}

/// <summary>Metrics for proposals and ReadIndex requests.</summary>
public sealed class ProposalMetrics(MetricRegistry registry)
{
    public Gauge Committed { get; } = registry.Gauge(
        "etcd_server_proposals_committed_total", "Index of the last entry committed.");

    public Gauge Applied { get; } = registry.Gauge(
        "etcd_server_proposals_applied_total", "Index of the last entry applied.");

    public Gauge Pending { get; } = registry.Gauge(
        "etcd_server_proposals_pending", "Proposals waiting to be applied.");

    /// <summary>The number of pending proposals is Begun minus Ended. Two counters are cheaper to update than one
    /// gauge.</summary>
    public Counter Begun { get; } = new();

    public Counter Ended { get; } = new();

    public Counter Failed { get; } = registry.Counter("etcd_server_proposals_failed_total", "Proposals that failed.");

    public Counter SlowApplies { get; } = registry.Counter(
        "etcd_server_slow_apply_total", "Entries that took longer to apply than expected.");

    public Counter SlowReadIndexes { get; } = registry.Counter(
        "etcd_server_slow_read_indexes_total", "Read index requests that were slow to be confirmed.");

    public Counter FailedReadIndexes { get; } = registry.Counter(
        "etcd_server_read_indexes_failed_total", "Read index requests that failed.");
}
