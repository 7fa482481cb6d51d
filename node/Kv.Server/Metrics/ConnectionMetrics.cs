using Kv.Grpc;
using Kv.Memory;

namespace Kv.Server.Metrics;

/// <summary>The connections of each kind of port, their limits, and refusals. etcd has no equivalent.</summary>
public sealed class ConnectionMetrics
{
    private static readonly (string Name, ConnectionLimit Limit)[] Reasons =
    [
        ("connections", ConnectionLimit.Connections),
        ("memory", ConnectionLimit.Memory),
        ("paused", ConnectionLimit.Paused),
        ("stalled", ConnectionLimit.Stalled),
    ];

    private IReadOnlyList<(string Name, ConnectionQuota Quota)> _ports =
        [("client", new ConnectionQuota(0, new MemoryBudget(0)))];

    public ConnectionMetrics(MetricRegistry registry)
    {
        Gauge("kv_node_connections", "Open incoming connections.", quota => quota.Count);
        Gauge("kv_node_connections_max", "Limit on incoming connections.", quota => quota.CountMax);
        Gauge("kv_node_connection_memory_bytes", "Memory held by streams.", quota => quota.Memory.Streams.Bytes);
        Gauge("kv_node_connection_memory_bytes_max", "Limit on the memory of streams.",
            quota => quota.Memory.Streams.BytesMax);
        registry.Gauge("kv_node_memory_limit_bytes", "Limit of the heap, from which all limits on memory derive.")
            .ReadFrom(() => Clients.HeapBytes);
        Parts("kv_node_memory_budget_bytes", "Memory reserved for clients, by use.", part => part.AllBytes);
        Parts("kv_node_memory_budget_bytes_max", "Limit on the memory for clients, by use.", part => part.BytesMax);
        Parts("kv_node_memory_budget_waiting", "Calls and watch streams that wait for memory, by use.",
            part => part.WaitingCount);
        registry.Add(new CallbackFamily(
            "kv_node_connections_refused_total", MetricKind.Counter,
            "Connections closed, resets of paused streams, and calls on spare connections rejected, by reason.",
            Refused));

        void Parts(string name, string help, Func<BudgetPart, double> read) => registry.Add(new CallbackFamily(
            name, MetricKind.Gauge, help, () => OfParts(read)));

        void Gauge(string name, string help, Func<ConnectionQuota, double> read) => registry.Add(new CallbackFamily(
            name, MetricKind.Gauge, help,
            () => _ports.Select(port => (MetricLabels.Of(("port", port.Name)), read(port.Quota)))));
    }

    private MemoryBudget Clients => _ports[0].Quota.Memory;

    /// <summary>Connects the metrics to their sources. Call this once, with the client port first.</summary>
    public void ReadFrom(IReadOnlyList<(string Name, ConnectionQuota Quota)> ports) => _ports = ports;

    private IEnumerable<(MetricLabels, double)> OfParts(Func<BudgetPart, double> read)
    {
        foreach (BudgetPart part in Clients.Parts)
            yield return (MetricLabels.Of(("part", part.Name)), read(part));
    }

    private IEnumerable<(MetricLabels, double)> Refused() =>
        from port in _ports
        from reason in Reasons
        select (
            MetricLabels.Of(("port", port.Name), ("reason", reason.Name)), (double)port.Quota.Refused(reason.Limit));
}
