using System.Diagnostics;
using System.Globalization;
using Grpc.Core;
using Kv.Grpc;
using Microsoft.Extensions.Primitives;

namespace Kv.Server.Tracing;

/// <summary>Creates one span per call, following OpenTelemetry's RPC conventions. Spans never contain request data,
/// response data or user names. If the client sends a W3C <c>traceparent</c> header, the span joins the client's trace.
/// </summary>
internal static class CallSpans
{
    private const string ParentHeader = "traceparent";
    private const string StateHeader = "tracestate";

    // The tracestate length that every vendor must propagate (W3C Trace Context §3.3.1.5). Longer values are ignored.
    private const int StateLengthMax = 512;

    public static Activity? Begin(GrpcCall call)
    {
        Activity? span = TryReadParent(call, out ActivityContext parent)
            ? Spans.Source.StartActivity(call.Called.FullName, ActivityKind.Server, parent)
            : Spans.Source.StartActivity(call.Called.FullName, ActivityKind.Server);
        if (span is not { IsAllDataRequested: true })
            return span;

        span.SetTag("rpc.system", "grpc");
        span.SetTag("rpc.service", call.Called.Service);
        span.SetTag("rpc.method", call.Called.Name);
        SetPeerTags(span, call.Peer);
        return span;
    }

    public static void End(Activity span, StatusCode code)
    {
        if (span.IsAllDataRequested)
        {
            span.SetTag("rpc.grpc.status_code", (int)code);
            if (IsFaultOfServer(code))
                span.SetStatus(ActivityStatusCode.Error);
        }

        span.Stop();
    }

    private static bool TryReadParent(GrpcCall call, out ActivityContext parent)
    {
        parent = default;
        if (!call.TryGetHeader(ParentHeader, out StringValues given) || given.Count != 1)
            return false;
        string? state = call.TryGetHeader(StateHeader, out StringValues states) ? states.ToString() : null;
        if (state?.Length > StateLengthMax)
            state = null;
        return ActivityContext.TryParse(given[0], state, isRemote: true, out parent);
    }

    /// <param name="peer"><c>ipv4:127.0.0.1:4711</c>, <c>ipv6:[::1]:4711</c> or <c>unix:PATH</c>.</param>
    private static void SetPeerTags(Activity span, string peer)
    {
        int kind = peer.IndexOf(':', StringComparison.Ordinal);
        int port = peer.LastIndexOf(':');
        if (port <= kind || !int.TryParse(peer.AsSpan(port + 1), CultureInfo.InvariantCulture, out int number))
            return;
        span.SetTag("network.peer.address", peer[(kind + 1)..port].Trim('[', ']'));
        span.SetTag("network.peer.port", number);
    }

    // The codes that OpenTelemetry's conventions treat as server errors. The other error codes are the client's fault.
    private static bool IsFaultOfServer(StatusCode code) => code is StatusCode.Unknown
        or StatusCode.DeadlineExceeded
        or StatusCode.Unimplemented
        or StatusCode.Internal
        or StatusCode.Unavailable
        or StatusCode.DataLoss;
}
