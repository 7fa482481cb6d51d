namespace Kv.Server.Metrics;

/// <summary>MVCC store metrics. The store keeps most of these counts itself; connect them with <c>ReadFrom</c>.
/// </summary>
public sealed class MvccMetrics(MetricRegistry registry)
{
    public Counter Puts { get; } = registry.Counter("etcd_mvcc_put_total", "Puts applied.");

    public Counter Deletes { get; } = registry.Counter("etcd_mvcc_delete_total", "Deletes applied.");

    public Counter Ranges { get; } = registry.Counter("etcd_mvcc_range_total", "Range reads served.");

    public Counter Transactions { get; } = registry.Counter(
        "etcd_mvcc_txn_total", "Multi-operation transactions applied.");

    public Gauge Keys { get; } = registry.Gauge("etcd_debugging_mvcc_keys_total", "Number of keys.");

    public Gauge PutBytes { get; } = registry.Gauge(
        "etcd_debugging_mvcc_total_put_size_in_bytes", "Bytes of keys and values written by puts.");

    public Gauge CurrentRevision { get; } = registry.Gauge(
        "etcd_debugging_mvcc_current_revision", "The revision of the last change.");

    public Gauge CompactRevision { get; } = registry.Gauge(
        "etcd_debugging_mvcc_compact_revision", "Revision up to which history has been compacted.");

    public Gauge DatabaseBytes { get; } = registry.Gauge(
        "etcd_mvcc_db_total_size_in_bytes", "Size of the database file in bytes.");

    public Gauge DatabaseBytesInUse { get; } = registry.Gauge(
        "etcd_mvcc_db_total_size_in_use_in_bytes", "Bytes of the database file that are in use.");

    public Gauge OpenReads { get; } = registry.Gauge(
        "etcd_mvcc_db_open_read_transactions", "Open read transactions on the database file.");

    public Histogram Hash { get; } = registry.Histogram(
        "etcd_mvcc_hash_duration_seconds", Buckets.Hash, "Time taken to hash the whole database file.");

    public Histogram HashOfRevision { get; } = registry.Histogram(
        "etcd_mvcc_hash_rev_duration_seconds", Buckets.Hash, "Time taken to hash the keys at a revision.");

    public CompactionMetrics Compaction { get; } = new(registry);
}

/// <summary>Compaction metrics.</summary>
public sealed class CompactionMetrics(MetricRegistry registry)
{
    public Counter Keys { get; } = registry.Counter(
        "etcd_debugging_mvcc_db_compaction_keys_total", "Key revisions deleted by compaction.");

    /// <summary>Unix time, in seconds.</summary>
    public Gauge Last { get; } = registry.Gauge(
        "etcd_debugging_mvcc_db_compaction_last", "Unix time at which the last compaction finished.");

    public Histogram Pause { get; } = registry.Histogram(
        "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds", Buckets.CompactionPause,
        "Time for which each compaction batch blocked writes.");

    public Histogram Total { get; } = registry.Histogram(
        "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds", Buckets.CompactionTotal,
        "Total duration of each compaction.");

    public Histogram IndexPause { get; } = registry.Histogram(
        "etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds", Buckets.IndexPause,
        "Time for which index compaction blocked writes.");
}
