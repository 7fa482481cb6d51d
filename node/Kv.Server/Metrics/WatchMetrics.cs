namespace Kv.Server.Metrics;

/// <summary>Metrics for watchers and their events.</summary>
public sealed class WatchMetrics(MetricRegistry registry)
{
    private const string SendLoop = "etcd_debugging_server_watch_send_loop_";

    public Gauge Streams { get; } = registry.Gauge("etcd_debugging_mvcc_watch_stream_total", "Open watch streams.");

    public Gauge Watchers { get; } = registry.Gauge("etcd_debugging_mvcc_watcher_total", "Number of watchers.");

    public Gauge SlowWatchers { get; } = registry.Gauge(
        "etcd_debugging_mvcc_slow_watcher_total", "Watchers that lag behind the current revision.");

    public Counter Events { get; } = registry.Counter("etcd_debugging_mvcc_events_total", "Events sent to watchers.");

    public Gauge PendingEvents { get; } = registry.Gauge(
        "etcd_debugging_mvcc_pending_events_total", "Watch events waiting to be sent.");

    public Histogram SendEvents { get; } = registry.Histogram(
        $"{SendLoop}watch_stream_duration_seconds", Buckets.Disk, "Time taken to send a batch of watch events.");

    public Histogram SendPerEvent { get; } = registry.Histogram(
        $"{SendLoop}watch_stream_duration_per_event_seconds", Buckets.Disk,
        "Time taken to send a batch of watch events, per event.");

    public Histogram SendControl { get; } = registry.Histogram(
        $"{SendLoop}control_stream_duration_seconds", Buckets.Disk,
        "Time taken to send a watch control message.");

    public Histogram SendProgress { get; } = registry.Histogram(
        $"{SendLoop}progress_duration_seconds", Buckets.Disk, "Time taken to send progress notifications.");
}

/// <summary>Lease metrics.</summary>
public sealed class LeaseMetrics(MetricRegistry registry)
{
    public Counter Granted { get; } = registry.Counter("etcd_debugging_lease_granted_total", "Leases granted.");

    public Counter Revoked { get; } = registry.Counter("etcd_debugging_lease_revoked_total", "Leases revoked.");

    public Counter Renewed { get; } = registry.Counter("etcd_debugging_lease_renewed_total", "Lease renewals.");

    public Counter Expired { get; } = registry.Counter("etcd_debugging_server_lease_expired_total", "Leases expired.");

    public Histogram TimeToLive { get; } = registry.Histogram(
        "etcd_debugging_lease_ttl_total", Buckets.TimeToLive, "TTLs of granted leases, in seconds.");
}
