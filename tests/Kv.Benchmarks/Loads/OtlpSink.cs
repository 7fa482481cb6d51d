using System.Net;
using Grpc.Core;
using Kv.Grpc;

namespace Kv.Benchmarks.Loads;

/// <summary>An OTLP collector that discards everything, for measuring the cost of exporting.</summary>
internal static class OtlpSink
{
    private static readonly string[] Methods =
    [
        "/opentelemetry.proto.collector.trace.v1.TraceService/Export",
        "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export",
    ];

    /// <summary>Serves until it is stopped.</summary>
    public static async Task<int> RunAsync(IPEndPoint address, CancellationToken cancellationToken)
    {
        await using var server = new GrpcServer(new GrpcServerOptions { ReceiveMaxBytes = 64 * 1024 * 1024 });
        foreach (string method in Methods)
            server.AddUnary(method, static (_, _, _) => new ValueTask<Status>(Status.DefaultSuccess));
        await server.StartAsync([address], cancellationToken);
        var stopped = new TaskCompletionSource();
        await using CancellationTokenRegistration registered = cancellationToken.Register(stopped.SetResult);
        await stopped.Task;
        return 0;
    }
}
