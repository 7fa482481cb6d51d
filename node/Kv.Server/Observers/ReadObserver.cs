using System.Diagnostics;
using System.Globalization;
using Kv.Grpc;
using Kv.Server.Logging;
using Kv.Server.Metrics;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Observers;

/// <summary>Counts and times read-only requests and logs slow ones. Timing runs from the start of the call until the
/// response is ready. Sending is excluded, because it depends on the client's speed. Thread-safe.</summary>
internal sealed class ReadObserver(NodeMetrics metrics, TimeSpan slow, ILogger log)
{
    private readonly OutcomeHistogram _ranges = metrics.Requests.RequestOf("Range");
    private readonly OutcomeHistogram _txns = metrics.Requests.RequestOf("ReadonlyTxn");
    private readonly LogSampler _slowReads = new(TimeProvider.System);

    public void OnRange(GrpcCall call, KvError error, long replyBytes)
    {
        metrics.Mvcc.Ranges.Increment();
        TimeSpan took = Finish(call);
        metrics.Requests.Range.Observe(took, error == KvError.None);
        _ranges.Observe(took, error == KvError.None);
        if (took > slow)
            LogSlow(call, took, "read-only range ", replyBytes, error);
    }

    /// <summary>Counts a streamed range. It is not timed, because its duration depends on the client's speed.
    /// </summary>
    public void OnRangeStream() => metrics.Mvcc.Ranges.Increment();

    /// <summary>Records a read-only transaction.</summary>
    /// <param name="ranges">The number of reads, including comparisons.</param>
    public void OnTxn(GrpcCall call, KvError error, int ranges)
    {
        metrics.Mvcc.Ranges.Add(ranges);
        if (ranges > 1)
            metrics.Mvcc.Transactions.Increment();
        TimeSpan took = Finish(call);
        _txns.Observe(took, error == KvError.None);
        if (took > slow)
            LogSlow(call, took, "read-only txn ", replyBytes: null, error);
    }

    private static TimeSpan Finish(GrpcCall call)
    {
        call.DoneAt = Stopwatch.GetTimestamp();
        return Stopwatch.GetElapsedTime(call.BegunAt, call.DoneAt);
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private void LogSlow(GrpcCall call, TimeSpan took, string prefix, long? replyBytes, KvError error)
    {
        metrics.Server.Proposals.SlowApplies.Increment();
        if (!_slowReads.ShouldLog(out long omitted))
            return;

        string response = replyBytes is { } bytes ? $"size:{Text(bytes)}" : "";
        SlowRequestLog.LogApply(log, took, slow, prefix, $"size:{Text(call.ReceivedBytes)}", response, error, omitted);
    }
}
