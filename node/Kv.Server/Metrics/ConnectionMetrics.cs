using Kv.Grpc;

namespace Kv.Server.Metrics;

/// <summary>The connections of each kind of port, their limits, and refusals. etcd has no equivalent.</summary>
public sealed class ConnectionMetrics
{
    private static readonly (string Name, ConnectionLimit Limit)[] Reasons =
    [
        ("connections", ConnectionLimit.Connections),
        ("memory", ConnectionLimit.Memory),
        ("stalled", ConnectionLimit.Stalled),
    ];

    private IReadOnlyList<(string Name, ConnectionQuota Quota)> _ports = [("client", new ConnectionQuota(0, 0))];

    public ConnectionMetrics(MetricRegistry registry)
    {
        Gauge("kv_node_connections", "Open incoming connections.", quota => quota.Count);
        Gauge("kv_node_connections_max", "Limit on incoming connections.", quota => quota.CountMax);
        Gauge("kv_node_connection_memory_bytes", "Memory held by HTTP/2 streams and buffers.", quota => quota.Bytes);
        Gauge("kv_node_connection_memory_bytes_max", "Limit on that memory.", quota => quota.BytesMax);
        registry.Add(new CallbackFamily(
            "kv_node_connections_refused_total", MetricKind.Counter,
            "Connections closed, and calls on spare connections rejected, by reason.", Refused));

        void Gauge(string name, string help, Func<ConnectionQuota, double> read) => registry.Add(new CallbackFamily(
            name, MetricKind.Gauge, help,
            () => _ports.Select(port => (MetricLabels.Of(("port", port.Name)), read(port.Quota)))));
    }

    /// <summary>Connects the metrics to their sources. Call this once.</summary>
    public void ReadFrom(IReadOnlyList<(string Name, ConnectionQuota Quota)> ports) => _ports = ports;

    private IEnumerable<(MetricLabels, double)> Refused() =>
        from port in _ports
        from reason in Reasons
        select (
            MetricLabels.Of(("port", port.Name), ("reason", reason.Name)), (double)port.Quota.Refused(reason.Limit));
}
