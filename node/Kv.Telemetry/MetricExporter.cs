using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;

namespace Kv.Telemetry;

/// <summary>Exports metrics and counts failed exports. Metrics are cumulative, so the next export makes up for a failed
/// one.</summary>
internal sealed class MetricExporter(OtlpExporterOptions options, ExportLosses losses) : OtlpMetricExporter(options)
{
    public override ExportResult Export(in Batch<Metric> metrics)
    {
        ExportResult result = base.Export(metrics);
        if (result == ExportResult.Failure)
            losses.Add(1);
        return result;
    }
}
