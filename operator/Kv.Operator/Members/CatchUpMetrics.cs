using System.Globalization;

namespace Kv.Operator.Members;

/// <summary>The metrics that show how a member catches up with the leader. A member that has just started serves these
/// metrics long before it opens its client port. The counters begin at 0 in each process.</summary>
public sealed record CatchUpMetrics
{
    /// <summary>The number of bytes of Raft snapshots that the member has received, checked or loaded; null if the
    /// member's image does not count them.</summary>
    public long? SnapshotBytes { get; init; }

    /// <summary>Whether the member is receiving or loading a Raft snapshot.</summary>
    public bool IsBusy { get; init; }

    public long CompletedTransfers { get; init; }

    public long FailedTransfers { get; init; }

    public long AppliedIndex { get; init; }

    public long StoreBytes { get; init; }

    /// <summary>Reads the catch-up metrics from a member's metrics page.</summary>
    /// <param name="page">The member's /metrics page, in Prometheus's text format.</param>
    public static CatchUpMetrics Parse(string page) => new()
    {
        SnapshotBytes = Sum(page, "kv_node_snapshot_progress_bytes_total"),
        IsBusy = Sum(page, "etcd_network_snapshot_receive_inflights_total") > 0 ||
            Sum(page, "etcd_server_snapshot_apply_in_progress_total") > 0,
        CompletedTransfers = SumOrZero(page, "etcd_network_snapshot_receive_success"),
        FailedTransfers = SumOrZero(page, "etcd_network_snapshot_receive_failures"),
        AppliedIndex = SumOrZero(page, "etcd_server_proposals_applied_total"),
        StoreBytes = SumOrZero(page, "etcd_mvcc_db_total_size_in_bytes"),
    };

    private static long SumOrZero(string page, string name) => Sum(page, name) ?? 0;

    /// <summary>Adds up all series of a metric; null if the page has none.</summary>
    private static long? Sum(string page, string name)
    {
        long? sum = null;
        foreach (ReadOnlySpan<char> line in page.AsSpan().EnumerateLines())
        {
            if (!line.StartsWith(name, StringComparison.Ordinal))
                continue;
            bool isWholeName = line[name.Length..] is [' ' or '{', ..];
            if (!isWholeName)
                continue;
            ReadOnlySpan<char> lastWord = line[(line.LastIndexOf(' ') + 1)..];
            if (double.TryParse(lastWord, CultureInfo.InvariantCulture, out double value))
                sum = (sum ?? 0) + (long)value;
        }

        return sum;
    }
}
