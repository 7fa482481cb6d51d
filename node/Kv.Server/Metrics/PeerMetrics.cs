namespace Kv.Server.Metrics;

/// <summary>Peer traffic metrics. Each series appears when it is first updated.</summary>
public sealed class PeerMetrics(MetricRegistry registry)
{
    private const string From = "From";
    private const string To = "To";

    public ScalarFamily<Gauge> Active { get; } = registry.GaugeFamily(
        "etcd_network_active_peers", "1 if this member is connected to the peer, otherwise 0.", "Local", "Remote");

    public ScalarFamily<Gauge> Known { get; } = registry.GaugeFamily(
        "etcd_network_known_peers", "1 if the peer is a member of the cluster, otherwise 0.", "Local", "Remote");

    public ScalarFamily<Counter> Disconnected { get; } = registry.CounterFamily(
        "etcd_network_disconnected_peers_total",
        "Times that all connections to the peer were lost.", "Local", "Remote");

    public ScalarFamily<Counter> SentBytes { get; } = registry.CounterFamily(
        "etcd_network_peer_sent_bytes_total", "Bytes sent to the peer.", To);

    public ScalarFamily<Counter> SendFailures { get; } = registry.CounterFamily(
        "etcd_network_peer_sent_failures_total", "Failures to send a message to the peer.", To);

    public ScalarFamily<Counter> ReceivedBytes { get; } = registry.CounterFamily(
        "etcd_network_peer_received_bytes_total", "Bytes received from the peer.", From);

    public ScalarFamily<Counter> ReceiveFailures { get; } = registry.CounterFamily(
        "etcd_network_peer_received_failures_total", "Failures to receive a message from the peer.", From);

    public ScalarFamily<Counter> ClaimsRefused { get; } = registry.CounterFamily(
        "kv_node_peer_claims_refused_total",
        "Requests refused because their process claims the peer's ID but is not confirmed at its peer URL.", From);

    public HistogramFamily RoundTrip { get; } = registry.HistogramFamily(
        "etcd_network_peer_round_trip_time_seconds", Buckets.RoundTrip, "Round-trip time to the peer.", To);

    public SnapshotMetrics SnapshotsSent { get; } = new(registry, "send", To);

    public SnapshotMetrics SnapshotsReceived { get; } = new(registry, "receive", From);

    public Counter SnapshotProgress { get; } = registry.Counter(
        "kv_node_snapshot_progress_bytes_total",
        "Bytes of the leader's snapshots that were received, plus those that were checked or loaded.");
}

/// <summary>Metrics for snapshot transfers between members, in one direction.</summary>
/// <param name="direction">Part of the metric names: <c>send</c> or <c>receive</c>.</param>
/// <param name="label">The label that identifies the peer.</param>
public sealed class SnapshotMetrics(MetricRegistry registry, string direction, string label)
{
    public ScalarFamily<Gauge> InFlight { get; } = registry.GaugeFamily(
        $"etcd_network_snapshot_{direction}_inflights_total", "Snapshot transfers in progress.", label);

    public ScalarFamily<Counter> Successes { get; } = registry.CounterFamily(
        $"etcd_network_snapshot_{direction}_success", "Successful snapshot transfers.", label);

    public ScalarFamily<Counter> Failures { get; } = registry.CounterFamily(
        $"etcd_network_snapshot_{direction}_failures", "Failed snapshot transfers.", label);

    public HistogramFamily Time { get; } = registry.HistogramFamily(
        $"etcd_network_snapshot_{direction}_total_duration_seconds", Buckets.DatabaseFile,
        "Duration of successful snapshot transfers.", label);
}
