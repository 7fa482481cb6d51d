namespace Kv.Server.Metrics;

/// <summary>The limits on what clients can make the store hold, their use, and refusals. etcd has no equivalent.
/// </summary>
public sealed class StoreLimitMetrics
{
    public StoreLimitMetrics(MetricRegistry registry)
    {
        MemoryFull = registry.Gauge("kv_node_memory_full", "1 while writes are rejected for lack of memory.");
        Leases = registry.Gauge("kv_node_leases", "Leases in the store.");
        LeasesMax = registry.Gauge("kv_node_leases_max", "Limit on leases.");
        LeaseKeys = registry.Gauge("kv_node_lease_keys", "Keys on the largest lease.");
        LeaseKeysMax = registry.Gauge("kv_node_lease_keys_max", "Limit on the keys of one lease.");
        WatchersMax = registry.Gauge("kv_node_watchers_max", "Limit on watchers.");
        AuthBytes = registry.Gauge("kv_node_auth_bytes", "Size of the users, roles and permissions.");
        AuthBytesMax = registry.Gauge("kv_node_auth_bytes_max", "Limit on the size of users, roles and permissions.");
        Refused = registry.CounterFamily(
            "kv_node_store_refused_total", "Requests refused because of a limit of the store, by reason.", "reason");
    }

    public Gauge MemoryFull { get; }

    public Gauge Leases { get; }

    public Gauge LeasesMax { get; }

    public Gauge LeaseKeys { get; }

    public Gauge LeaseKeysMax { get; }

    public Gauge WatchersMax { get; }

    public Gauge AuthBytes { get; }

    public Gauge AuthBytesMax { get; }

    public ScalarFamily<Counter> Refused { get; }
}
