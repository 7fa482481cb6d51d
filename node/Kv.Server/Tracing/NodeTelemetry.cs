using System.Runtime.CompilerServices;
using Kv.Server.Logging;
using Kv.Server.Metrics;
using Kv.Telemetry;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Tracing;

/// <summary>Runs the node's OTLP export of traces and metrics. It must be disposed before the components it reads.
/// </summary>
internal sealed class NodeTelemetry : IDisposable
{
    private const string Nowhere = "none";

    private readonly TelemetryExport _export;
    private readonly NodeMetrics _metrics;

    private NodeTelemetry(TelemetryExport export, NodeMetrics metrics) => (_export, _metrics) = (export, metrics);

    /// <summary>Returns null if export is disabled.</summary>
    public static NodeTelemetry? Start(TelemetrySettings settings, NodeMetrics metrics, ILogger log) =>
        settings.IsOn ? StartExport(settings, metrics, log) : null;

    public void Dispose()
    {
        _export.Dispose();

        // Dispose the instruments too, so that a hung export cannot read components that are about to be disposed.
        _metrics.Dispose();
    }

    // A separate method, so that the runtime loads the exporter assemblies only if export is enabled.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static NodeTelemetry StartExport(TelemetrySettings settings, NodeMetrics metrics, ILogger log)
    {
        Log.ExportingTelemetry(log, Describe(settings.Traces?.Target), Describe(settings.Metrics?.Target));
        return new NodeTelemetry(
            TelemetryExport.Start(
                settings,
                Spans.SourceName,
                MeterBridge.MeterName,
                TimeProvider.System,
                (what, count) => Log.LostTelemetry(log, what, count)),
            metrics);
    }

    // Omits the URL's user info and query, which may contain secrets.
    private static string Describe(OtlpTarget? target) =>
        target?.Endpoint.GetComponents(UriComponents.SchemeAndServer | UriComponents.Path, UriFormat.UriEscaped)
        ?? Nowhere;
}
