using System.Collections.Concurrent;
using Kv.Grpc;

namespace Kv.Server.Metrics;

/// <summary>Call latency per gRPC method, enabled by <c>--metrics=extensive</c>.</summary>
public sealed class GrpcLatencyMetrics(MetricRegistry registry)
{
    private readonly HistogramFamily _family = registry.HistogramFamily(
        "grpc_server_handling_seconds", Buckets.Handling, "Duration of gRPC calls.", GrpcMetrics.MethodLabels);

    private readonly ConcurrentDictionary<GrpcMethod, Histogram> _byMethod = new();

    public void Observe(GrpcMethod method, TimeSpan took) =>
        _byMethod.GetOrAdd(method, static (called, family) => family.With(
            called.Name, called.Service, GrpcMetrics.TypeName(called.Type)), _family).Observe(took);
}
