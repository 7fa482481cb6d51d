using System.Diagnostics;
using System.Text;
using System.Text.Unicode;
using Grpc.Core;
using Kv.Grpc;
using Kv.Replication;
using Kv.Server.Audit;
using Kv.Server.Leaders;
using Kv.Server.Logging;
using Kv.Server.Metrics;
using Kv.Server.Tracing;
using Kv.Server.Usage;
using Kv.Store;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;

namespace Kv.Server.Observers;

/// <summary>The equivalent of etcd's gRPC interceptors. It counts calls by client version, rejects require-leader calls
/// while there is no leader, and logs slow unary calls. It also feeds the usage by caller and the audit log.
/// Thread-safe.</summary>
internal sealed class CallObserver(
    RequestMetrics metrics,
    ReplicaView view,
    RequireLeaderStreams streams,
    TimeSpan slow,
    GrpcLatencyMetrics? times,
    TimeProvider clock,
    ILogger log) : ICallObserver
{
    private const string LeaderHeader = "hasleader";

    private readonly LogSampler _slowCalls = new(clock);

    public CallerUsage Callers { get; init; } = new();

    public AuditLog? Audit { get; init; }

    public Status OnBegun(GrpcCall call)
    {
        call.KeepsMessages = Audit is not null;
        if (Spans.IsEnabled)
            call.Span = CallSpans.Begin(call);
        string? version = null;
        bool hasVersion = call.TryGetHeader(GrpcErrors.ClientVersionHeader, out StringValues versions);
        if (hasVersion && !TryReadUtf8(versions[0], out version))
            return GrpcErrors.ToStatus(KvError.InvalidClientApiVersion);
        bool isStream = call.Called.Type != MethodType.Unary;
        metrics.CountClient(isStream, version);
        bool hasLeader = view.Leader != default;
        if ((hasLeader && !isStream) || !WantsLeader(call))
            return Status.DefaultSuccess;
        if (!hasLeader)
            return GrpcErrors.ToStatus(KvError.NoLeader);
        streams.Add(call);
        return Status.DefaultSuccess;
    }

    public void OnSent(GrpcCall call, long bytes)
    {
        Callers.Of(call).CountResponse(bytes);
        if (call.SentBytes == bytes)
            Audit?.OnStreamStarted(call);
    }

    public void OnRefused(GrpcCall call, GrpcMethod method, Status status)
    {
        Callers.Of(call).CountRequest();
        Audit?.OnRefused(call, method, status);
    }

    public void OnEnded(GrpcCall call, Status status)
    {
        Audit?.OnEnded(call, status);
        if (call.Span is { } span)
            CallSpans.End(span, status.StatusCode);
        bool isUnary = call.Called.Type == MethodType.Unary;
        CallerUsage.Row caller = Callers.Of(call);
        caller.CountRequest();
        if (isUnary)
            caller.CountResponse(call.SentBytes);
        if (!isUnary && WantsLeader(call))
            streams.Remove(call);
        if (!isUnary && times is null)
            return;
        long end = call.DoneAt != 0 ? call.DoneAt : Stopwatch.GetTimestamp();
        TimeSpan took = Stopwatch.GetElapsedTime(call.BegunAt, end);
        times?.Observe(call.Called, took);
        if (isUnary && took > slow && _slowCalls.ShouldLog(out long omitted))
            SlowRequestLog.LogUnary(log, call, clock.GetUtcNow() - took, took, omitted);
    }

    private static bool WantsLeader(GrpcCall call) =>
        call.TryGetHeader(LeaderHeader, out StringValues requested) && requested[0] == "true";

    // Headers are decoded as Latin-1, one character per byte, so the original bytes can be recovered.
    private static bool TryReadUtf8(string? header, out string? text)
    {
        text = header;
        if (header is null || Ascii.IsValid(header))
            return true;
        byte[] bytes = Encoding.Latin1.GetBytes(header);
        text = Encoding.UTF8.GetString(bytes);
        return Utf8.IsValid(bytes);
    }
}
