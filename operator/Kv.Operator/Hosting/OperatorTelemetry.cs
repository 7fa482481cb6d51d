using Kv.Kubernetes.Metrics;
using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Hosting.Controllers;
using Kv.Telemetry;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;

namespace Kv.Operator.Hosting;

/// <summary>Adds the export of traces and metrics over OTLP to the host. No other class uses OpenTelemetry, so the
/// OpenTelemetry assemblies are loaded only if export is enabled.</summary>
internal sealed class OperatorTelemetry(TracerProvider? traces = null, MeterProvider? metrics = null) : IHostedService
{
    /// <summary>Sets up the OTLP export of the operator's traces and of its metrics, each only if the settings turn it
    /// on. Also registers the service that exports the remaining data at shutdown.</summary>
    public static void AddTo(IHostApplicationBuilder host, TelemetrySettings settings)
    {
        host.Configuration.AddEnvironmentVariables(); // The SDK reads some OTEL_ variables itself.
        var telemetry = host.Services.AddOpenTelemetry();
        if (settings.Traces is not null)
        {
            telemetry.WithTracing().Services.ConfigureOpenTelemetryTracerProvider((services, builder) =>
                TelemetryExport.Configure(
                    builder, settings, ReconcileSpan.SourceName, TimeProvider.System, LogLosses(services)));
        }

        if (settings.Metrics is not null)
        {
            telemetry.WithMetrics().Services.ConfigureOpenTelemetryMeterProvider((services, builder) =>
                TelemetryExport.Configure(
                    builder, settings, RuntimeMetrics.MeterName, TimeProvider.System, LogLosses(services)));
        }

        host.Services.AddHostedService<OperatorTelemetry>();
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Exports the remaining traces and metrics at shutdown, while the instruments still exist. The export has
    /// a time limit, so that a hung collector cannot keep the process from exiting.</summary>
    public Task StopAsync(CancellationToken cancellationToken)
    {
        int limit = (int)TelemetryExport.FlushMax.TotalMilliseconds;
        return Task.WhenAll(
            Task.Run(() => traces?.Shutdown(limit), CancellationToken.None),
            Task.Run(() => metrics?.Shutdown(limit), CancellationToken.None));
    }

    private static Action<string, long> LogLosses(IServiceProvider services)
    {
        var logger = services.GetRequiredService<ILogger>();
        return (what, count) => Log.LostTelemetry(logger, count, what);
    }
}
