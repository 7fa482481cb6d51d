using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

/// <summary>The kv-node flags that a spec may set. Flags that could keep the operator from managing the cluster are
/// deliberately left out.</summary>
[ValidationRule(
    "self.electionTimeoutMilliseconds >= 5 * self.heartbeatIntervalMilliseconds",
    "spec.options.electionTimeoutMilliseconds must be at least 5 times heartbeatIntervalMilliseconds")]
public sealed class NodeOptions : ApiModel
{
    [Default]
    [RangeMinimum(10)]
    [RangeMaximum(10000)]
    [Description("Interval between the leader's heartbeats, in milliseconds (--heartbeat-interval).")]
    public int HeartbeatIntervalMilliseconds { get; set; } = 100;

    [Default]
    [RangeMinimum(50)]
    [RangeMaximum(50000)]
    [Description(
        "How long a follower waits for a heartbeat before it starts an election, in milliseconds " +
        "(--election-timeout). Must be at least 5 times the heartbeat interval.")]
    public int ElectionTimeoutMilliseconds { get; set; } = 1000;

    [RangeMinimum(100)]
    [RangeMaximum(10000000)]
    [Description(
        "Number of applied entries after which a member takes a Raft snapshot and truncates its log " +
        "(--snapshot-count).")]
    public int? SnapshotCount { get; set; }

    [RangeMinimum(1)]
    [RangeMaximum(100000)]
    [Description("Maximum number of operations in a transaction (--max-txn-ops).")]
    public int? MaxTxnOps { get; set; }

    [RangeMinimum(1024)]
    [RangeMaximum(104857600)]
    [Description("Maximum size of a client request, in bytes (--max-request-bytes).")]
    public int? MaxRequestBytes { get; set; }

    [RangeMinimum(1)]
    [RangeMaximum(2147483647)]
    [Description("Maximum number of concurrent streams per client connection (--max-concurrent-streams).")]
    public int? MaxConcurrentStreams { get; set; }

    [Description("Minimum severity of the messages that members log (--log-level).")]
    public LogLevelOption? LogLevel { get; set; }

    [Description("If true, members also export latency histograms for all gRPC calls (--metrics=extensive).")]
    public bool? ExtensiveMetrics { get; set; }
}

public enum LogLevelOption
{
    Debug,
    Info,
    Warn,
    Error,
}
