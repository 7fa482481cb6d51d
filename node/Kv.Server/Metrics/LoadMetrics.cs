using Kv.Grpc;
using Kv.Replication;

namespace Kv.Server.Metrics;

/// <summary>Load-shedding metrics: resources held by in-flight calls, their limits, and rejections. etcd has no
/// equivalent.</summary>
public sealed class LoadMetrics
{
    private readonly Gauge _calls;
    private readonly Gauge _callsMax;
    private readonly Gauge _bytes;
    private readonly Gauge _bytesMax;
    private readonly Gauge _waiting;
    private readonly Gauge _waitingMax;
    private CallBudget? _budget;
    private Proposer? _proposer;

    public LoadMetrics(MetricRegistry registry)
    {
        _calls = registry.Gauge(
            "kv_node_requests_in_flight", "Calls in progress that count toward --max-requests-in-flight.");
        _callsMax = registry.Gauge("kv_node_requests_in_flight_max", "Limit on calls in progress.");
        _bytes = registry.Gauge("kv_node_bytes_in_flight", "Bytes held by the requests of calls in progress.");
        _bytesMax = registry.Gauge("kv_node_bytes_in_flight_max", "Limit on the bytes that requests hold.");
        _waiting = registry.Gauge("kv_node_writes_waiting", "Write requests waiting for the Raft log.");
        _waitingMax = registry.Gauge(
            "kv_node_writes_waiting_max", "Limit on waiting write requests, derived from current throughput.");
        registry.Add(new CallbackFamily(
            "kv_node_requests_refused_total", MetricKind.Counter,
            "Calls refused because of overload, by reason.", Refused));
    }

    /// <summary>Connects the metrics to their sources. Call this once.</summary>
    public void ReadFrom(CallBudget budget, Proposer proposer)
    {
        _budget = budget;
        _proposer = proposer;
        _calls.ReadFrom(() => budget.Calls);
        _callsMax.ReadFrom(() => budget.Limits.CallsMax);
        _bytes.ReadFrom(() => budget.Bytes);
        _bytesMax.ReadFrom(() => budget.Limits.BytesMax);
        _waiting.ReadFrom(() => proposer.Backlog.Waiting);
        _waitingMax.ReadFrom(() => proposer.Backlog.WaitingMax);
    }

    private IEnumerable<(MetricLabels, double)> Refused() =>
    [
        Row("requests", _budget?.Refused(CallLimit.Calls)),
        Row("bytes", _budget?.Refused(CallLimit.Bytes)),
        Row("connection_bytes", _budget?.Refused(CallLimit.ConnectionBytes)),
        Row("backlog", _proposer?.Backlog.Refused),
        Row("unapplied", _proposer?.UnappliedRefusals),
    ];

    private static (MetricLabels, double) Row(string reason, long? count) =>
        (MetricLabels.Of([("reason", reason)]), count ?? 0);
}
