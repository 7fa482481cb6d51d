using Kvoperator;

namespace Kv.Server.Metrics;

/// <summary>When this member's data last passed each check, and when it was last repaired. A time is 0 until that has
/// happened in this process. etcd has no equivalent.</summary>
public sealed class DataCheckMetrics
{
    public DataCheckMetrics(MetricRegistry registry)
    {
        ScalarFamily<Gauge> passed = registry.GaugeFamily(
            "kv_node_data_check_timestamp_seconds", "When a complete check of the data last passed.", "check");
        Database = passed.With("database");
        Log = passed.With("wal");
        Peers = passed.With("peers");
        ScalarFamily<Gauge> damaged = registry.GaugeFamily(
            "kv_node_file_damaged", "1 while a file is damaged or gone, and the member runs all the same.", "file");
        DatabaseDamaged = damaged.With("database");
        LogDamaged = damaged.With("wal");
        ScalarFamily<Gauge> cached = registry.GaugeFamily(
            "kv_node_file_checked_in_cache",
            "1 if the volume refuses direct reads, so that the checks may see only the page cache.",
            "file");
        DatabaseCached = cached.With("database");
        LogCached = cached.With("wal");
        LogRewrites = registry.Counter("kv_node_wal_rewrites_total", "Times that this process replaced a damaged WAL.");
        Repaired = registry.Gauge(
            "kv_node_repair_timestamp_seconds", "When this process replaced a damaged database file or WAL.");
    }

    public Gauge Database { get; }

    public Gauge Log { get; }

    public Gauge Peers { get; }

    public Gauge DatabaseDamaged { get; }

    public Gauge LogDamaged { get; }

    public Gauge DatabaseCached { get; }

    public Gauge LogCached { get; }

    public Counter LogRewrites { get; }

    public Gauge Repaired { get; }

    /// <summary>Null if there was no comparison. It is replaced, and never changed.</summary>
    public ComparedHashes? LastComparison { get; set; }

    /// <summary>The oldest of the times at which each check last passed, in Unix seconds; 0 until all have passed.
    /// </summary>
    public long AllPassedSince => (long)Math.Min(Database.Value, Math.Min(Log.Value, Peers.Value));

    public DamagedFile DamagedFile =>
        LogDamaged.Value > 0 ? DamagedFile.Wal : DatabaseDamaged.Value > 0 ? DamagedFile.Database : DamagedFile.None;

    public static void SetToNow(Gauge gauge, TimeProvider time) => gauge.Set(time.GetUtcNow().ToUnixTimeSeconds());
}
