using System.Net;
using Kv.Kubernetes.Metrics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Kv.Kubernetes.Hosting;

/// <summary>The operator's HTTP endpoints for the kubelet and Prometheus:
/// <code>
/// /healthz   200 unless an informer or the leader election loop is stuck
/// /readyz    200 once the caches are synced, on both leader and standby
/// /metrics   Prometheus text format
/// </code>
/// Extra pages are served on the metrics address. The body lists failed checks, or all checks with
/// <c>?verbose</c>. Health and metrics may use different addresses, so that metrics need not be exposed.</summary>
public sealed class OperatorHttpServer : IAsyncDisposable
{
    private const string PrometheusType = "text/plain; version=0.0.4; charset=utf-8";

    private readonly WebApplication _app;

    private OperatorHttpServer(WebApplication app) => _app = app;

    /// <summary>The bound health and metrics addresses, with port 0 replaced by the assigned port.</summary>
    public IReadOnlyList<Uri> Addresses => [.. _app.Urls.Select(each => new Uri(each))];

    /// <param name="health">The address for liveness and readiness.</param>
    /// <param name="metrics">The address for metrics; may equal the health address.</param>
    /// <param name="live">The checks for <c>/healthz</c>.</param>
    /// <param name="ready">The checks for <c>/readyz</c>.</param>
    /// <param name="exporter">The source of <c>/metrics</c>.</param>
    /// <param name="pages">Extra pages on the metrics address, by path; may be null.</param>
    public static async Task<OperatorHttpServer> StartAsync(
        IPEndPoint health,
        IPEndPoint metrics,
        HealthChecks live,
        HealthChecks ready,
        MetricsExporter exporter,
        IReadOnlyDictionary<string, RequestDelegate>? pages = null)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Listen(health);
            if (!metrics.Equals(health))
                kestrel.Listen(metrics);
        });
        var app = builder.Build();
        bool isShared = metrics.Equals(health);
        app.Run(context =>
        {
            // With port 0 the two listeners cannot be distinguished, so both serve every path.
            int port = context.Connection.LocalPort;
            bool servesHealth = isShared || health.Port == 0 || port == health.Port;
            bool servesMetrics = isShared || metrics.Port == 0 || port == metrics.Port;
            string path = context.Request.Path.Value ?? "";
            return path switch
            {
                "/healthz" when servesHealth => AnswerAsync(context, live),
                "/readyz" when servesHealth => AnswerAsync(context, ready),
                "/metrics" when servesMetrics => WriteAsync(context, 200, PrometheusType, exporter.Write()),
                _ when servesMetrics && pages?.GetValueOrDefault(path) is { } page => page(context),
                _ => WriteAsync(context, 404, "text/plain", "Not found. Try /healthz, /readyz or /metrics.\n"),
            };
        });
        await app.StartAsync();
        return new OperatorHttpServer(app);
    }

    public async ValueTask DisposeAsync() => await _app.DisposeAsync();

    private static Task AnswerAsync(HttpContext context, HealthChecks checks)
    {
        (bool isHealthy, string report) = checks.Run();
        bool tellsAll = !isHealthy || context.Request.Query.ContainsKey("verbose");
        return WriteAsync(context, isHealthy ? 200 : 503, "text/plain", tellsAll ? report : "ok");
    }

    private static Task WriteAsync(HttpContext context, int code, string type, string body)
    {
        context.Response.StatusCode = code;
        context.Response.ContentType = type;
        return context.Response.WriteAsync(body);
    }
}
