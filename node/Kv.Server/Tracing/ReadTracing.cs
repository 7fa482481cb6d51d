using System.Diagnostics;
using Kv.Store;

namespace Kv.Server.Tracing;

/// <summary>The child span of a read-only call. It runs from validation until the response is ready. Sending depends on
/// the client's speed and is excluded, except for RangeStream.
/// <code>
/// etcdserverpb.KV/Range          the call
/// └─ range                       (or range_stream, txn)
///    └─ read_index               the ReadIndex round, if one is needed
/// </code></summary>
internal static class ReadTracing
{
    public const string Range = "range";
    public const string RangeStream = "range_stream";
    public const string Txn = "txn";

    private const string Serializable = "kv.read.serializable";
    private const string Bytes = "kv.read.bytes";

    /// <summary>Returns null if the call is not sampled. Dispose the span, which ends it if End was not called.
    /// </summary>
    public static Activity? Begin(string name, bool isSerializable)
    {
        Activity? span = Spans.BeginChild(name);
        span?.SetTag(Serializable, isSerializable);
        return span;
    }

    /// <param name="bytes">The response size, or null if it is not known yet.</param>
    public static void End(Activity? span, KvError error, long? bytes = null)
    {
        if (span is null)
            return;
        if (error != KvError.None)
            span.SetTag(Spans.Outcome, error.ToString());
        else if (bytes is { } size)
            span.SetTag(Bytes, size);
        span.Stop();
    }
}
