using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Kv.Grpc;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Observers;

/// <summary>Logs slow requests with etcd's texts and field names. It cannot use <c>LoggerMessage</c>, because some
/// field names contain spaces.
/// <para>In an overload every request is slow, and a line for each would take CPU from the requests. Callers therefore
/// ask a <see cref="Logging.LogSampler"/> first, and pass on how many warnings it has left out.</para></summary>
internal static class SlowRequestLog
{
    private static readonly EventId Apply = new(0, "SlowApply");
    private static readonly EventId Unary = new(0, "SlowRequest");

    /// <param name="prefix">The request type, for requests that bypass the Raft log.</param>
    public static void LogApply(
        ILogger log,
        TimeSpan took,
        TimeSpan expected,
        string prefix,
        string request,
        string response,
        KvError error,
        long omitted)
    {
        List<KeyValuePair<string, object?>> fields =
        [
            new("took", took), new("expected-duration", expected), new("prefix", prefix), new("request", request),
            new("response", response),
        ];
        if (error != KvError.None)
            fields.Add(new("error", KvErrorTable.Text(error)));
        Warn(log, Apply, "apply request took too long", fields, omitted);
    }

    public static void LogUnary(ILogger log, GrpcCall call, DateTimeOffset start, TimeSpan took, long omitted)
    {
        List<KeyValuePair<string, object?>> fields =
        [
            new("start time", start.ToString("yyyy-MM-ddTHH:mm:ss.FFFFFFK", CultureInfo.InvariantCulture)),
            new("time spent", took), new("remote", Address(call.Peer)), new("response type", call.Called.Path),
            new("request size", call.ReceivedBytes), new("response size", call.SentBytes),
        ];
        Warn(log, Unary, "request stats", fields, omitted);
    }

    // Strips the "ipv4:" or similar prefix, which Go does not print.
    private static string Address(string peer) => peer[(peer.IndexOf(':') + 1)..];

    [SuppressMessage("Performance", "CA1848", Justification = "A template cannot have fields with such names.")]
    private static void Warn(
        ILogger log, EventId happened, string message, List<KeyValuePair<string, object?>> fields, long omitted)
    {
        if (omitted > 0)
            fields.Add(new("omitted-warnings", omitted));
        log.Log(LogLevel.Warning, happened, fields, exception: null, (_, _) => message);
    }
}
