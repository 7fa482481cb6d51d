using Kv.Store;

namespace Kv.Server.Metrics;

/// <summary>Usage by prefix and by caller, quotas for prefixes, and the audit log. etcd has no equivalent.</summary>
internal sealed class UsageMetrics
{
    private readonly MetricRegistry _registry;
    private volatile Prefix[] _prefixes = [];

    public UsageMetrics(MetricRegistry registry)
    {
        _registry = registry;

        // Families are collected in the order of their names. The first measures the prefixes, and the next three reuse
        // its result.
        Add("kv_node_prefix_bytes", "Size of the present keys and values, by prefix.",
            () => _prefixes = Sources?.Prefixes() ?? [], LabelsOf, each => each.Usage.Bytes);
        Add("kv_node_prefix_history_bytes", "Size of the revisions that a compaction would remove, by prefix.",
            () => _prefixes, LabelsOf, each => each.Usage.HistoryBytes);
        Add("kv_node_prefix_keys", "Present keys, by prefix.", () => _prefixes, LabelsOf, each => each.Usage.Keys);
        Add("kv_node_prefix_writes_total", "Puts and deletions since the prefix was first reported.",
            () => _prefixes, LabelsOf, each => each.Writes);

        IEnumerable<Quota> Quotas() => Sources?.Quotas() ?? [];
        Add("kv_node_quota_bytes", "Size of the present keys and values under a quota, plus 100 bytes per key.",
            Quotas, LabelsOf, each => each.Usage.Bytes);
        Add("kv_node_quota_bytes_max", "The quota's size.", Quotas, LabelsOf, each => each.BytesMax);
        Add("kv_node_quota_history_bytes", "Size of the history under a quota, plus 100 bytes per revision.",
            Quotas, LabelsOf, each => each.Usage.HistoryBytes);
        Add("kv_node_quota_history_bytes_max", "The quota's historySize.",
            Quotas, LabelsOf, each => each.HistoryBytesMax);
        Add("kv_node_quota_refused_total", "Writes that a quota refused, or would have refused in the mode Warn.",
            Quotas, LabelsOf, each => each.Refused);
        registry.Gauge("kv_node_quota_file_invalid", "1 while a change to --prefix-quotas-file cannot be loaded.")
            .ReadFrom(() => Sources?.HasQuotaFileFailed() == true ? 1 : 0);

        IEnumerable<Caller> Callers() => Sources?.Callers() ?? [];
        Add("kv_node_caller_requests_total", "Calls that have ended, by caller.",
            Callers, LabelsOf, each => each.Requests);
        Add("kv_node_caller_response_bytes_total", "Size of the responses, by caller.",
            Callers, LabelsOf, each => each.ResponseBytes);

        AuditLinesDropped = registry.Counter("kv_node_audit_dropped_total", "Lines that are missing in the audit log.");
    }

    /// <summary>Null until the store is open.</summary>
    public Readers? Sources { get; set; }

    public Counter AuditLinesDropped { get; }

    private static MetricLabels LabelsOf(Prefix row) => MetricLabels.Of(("prefix", row.Name));

    private static MetricLabels LabelsOf(Quota row) =>
        MetricLabels.Of(("prefix", row.Name), ("mode", row.OnlyWarns ? "Warn" : "Enforce"));

    private static MetricLabels LabelsOf(Caller row) => MetricLabels.Of(("kind", row.Kind), ("caller", row.Name));

    private void Add<T>(
        string name, string help, Func<IEnumerable<T>> rows, Func<T, MetricLabels> labels, Func<T, double> value) =>
        _registry.Add(new CallbackFamily(
            name,
            name.EndsWith("_total", StringComparison.Ordinal) ? MetricKind.Counter : MetricKind.Gauge,
            help,
            () => rows().Select(each => (labels(each), value(each)))));

    public sealed record Readers(
        Func<Prefix[]> Prefixes,
        Func<IEnumerable<Quota>> Quotas,
        Func<IEnumerable<Caller>> Callers,
        Func<bool> HasQuotaFileFailed);

    public sealed record Prefix(string Name, KeyUsage Usage, long Writes);

    public sealed record Quota(
        string Name, KeyUsage Usage, long BytesMax, long HistoryBytesMax, bool OnlyWarns, long Refused);

    public sealed record Caller(string Kind, string Name, long Requests, long ResponseBytes);
}
