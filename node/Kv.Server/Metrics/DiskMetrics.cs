namespace Kv.Server.Metrics;

/// <summary>Metrics for the WAL, the page file and snapshot files.</summary>
public sealed class DiskMetrics(MetricRegistry registry)
{
    public Histogram WalSync { get; } = registry.Histogram(
        "etcd_disk_wal_fsync_duration_seconds", Buckets.Disk, "Duration of WAL syncs.");

    public Histogram WalWrite { get; } = registry.Histogram(
        "etcd_disk_wal_write_duration_seconds", Buckets.Disk, "Duration of WAL writes, per batch.");

    public Counter WalBytes { get; } = registry.GrowingGaugeFamily(
        "etcd_disk_wal_write_bytes_total", "Bytes written to the WAL.").With();

    public Histogram Commit { get; } = registry.Histogram(
        "etcd_disk_backend_commit_duration_seconds", Buckets.Disk, "Duration of commits to the database file.");

    public Histogram CommitRebalance { get; } = registry.Histogram(
        "etcd_debugging_disk_backend_commit_rebalance_duration_seconds", Buckets.Disk,
        "Time that each database commit spent merging pages.");

    public Histogram CommitSpill { get; } = registry.Histogram(
        "etcd_debugging_disk_backend_commit_spill_duration_seconds", Buckets.Disk,
        "Time that each database commit spent splitting and allocating pages.");

    public Histogram CommitWrite { get; } = registry.Histogram(
        "etcd_debugging_disk_backend_commit_write_duration_seconds", Buckets.Disk,
        "Time that each database commit spent writing pages.");

    public Histogram Defragment { get; } = registry.Histogram(
        "etcd_disk_backend_defrag_duration_seconds", Buckets.Defragment, "Duration of database defragmentations.");

    public Gauge DefragmentInFlight { get; } = registry.Gauge(
        "etcd_disk_defrag_inflight", "1 while the database is being defragmented, otherwise 0.");

    public Histogram Snapshot { get; } = registry.Histogram(
        "etcd_disk_backend_snapshot_duration_seconds", Buckets.Snapshot, "Time taken to send a snapshot to a client.");

    public Histogram SnapshotMarkerEncode { get; } = registry.Histogram(
        "etcd_debugging_snap_save_marshalling_duration_seconds", Buckets.Disk,
        "Time taken to encode a Raft snapshot (.snap) file.");

    public Histogram SnapshotMarkerSave { get; } = registry.Histogram(
        "etcd_debugging_snap_save_total_duration_seconds", Buckets.Disk,
        "Time taken to save a Raft snapshot (.snap) file.");

    public Histogram SnapshotMarkerSync { get; } = registry.Histogram(
        "etcd_snap_fsync_duration_seconds", Buckets.Disk, "Time taken to sync a Raft snapshot (.snap) file.");

    public Histogram SnapshotFileSave { get; } = registry.Histogram(
        "etcd_snap_db_save_total_duration_seconds", Buckets.DatabaseFile,
        "Time taken to save a database snapshot received from the leader.");

    public Histogram SnapshotFileSync { get; } = registry.Histogram(
        "etcd_snap_db_fsync_duration_seconds", Buckets.Disk,
        "Time taken to sync a database snapshot received from the leader.");
}
