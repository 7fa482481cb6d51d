using Kv.Kubernetes.Metrics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Prometheus;

namespace Kv.Kubernetes.Hosting;

/// <summary>The operator's HTTP endpoints. They are plain middleware, because a handful of fixed paths needs no
/// routing.</summary>
public static class OperatorEndpoints
{
    /// <summary>Serves a set of health checks at a path. The response lists the single checks if one of them fails, or
    /// if the request has <c>?verbose</c>.</summary>
    public static IApplicationBuilder UseChecks(this IApplicationBuilder app, string path, HealthChecks checks) =>
        app.UsePage(path, context =>
        {
            (bool isHealthy, string report) = checks.Run();
            context.Response.StatusCode = isHealthy ? 200 : 503;
            context.Response.ContentType = "text/plain";
            bool isVerbose = !isHealthy || context.Request.Query.ContainsKey("verbose");
            return context.Response.WriteAsync(isVerbose ? report : "ok");
        });

    /// <summary>Serves <c>/metrics</c>.</summary>
    public static IApplicationBuilder UseMetrics(this IApplicationBuilder app, RuntimeMetrics metrics) =>
        app.UseMetricServer(settings =>
        {
            settings.Registry = metrics.Exporter.Registry;
            settings.EnableOpenMetrics = false; // It would write the bucket le="1" as le="1.0".
        });

    public static IApplicationBuilder UsePage(this IApplicationBuilder app, string path, RequestDelegate page) =>
        app.Use((context, next) => context.Request.Path.Value == path ? page(context) : next(context));
}
