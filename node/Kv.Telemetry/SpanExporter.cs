using System.Diagnostics;
using OpenTelemetry;
using OpenTelemetry.Exporter;

namespace Kv.Telemetry;

/// <summary>Exports spans, and counts both queued spans and spans whose export failed.</summary>
internal sealed class SpanExporter(OtlpExporterOptions options, ExportLosses losses) : OtlpTraceExporter(options)
{
    private int _waiting;

    /// <summary>Reserves a queue slot for one span. Returns false if the queue is full.</summary>
    public bool TryAdmit(int spansMax)
    {
        if (Interlocked.Increment(ref _waiting) <= spansMax)
            return true;
        Interlocked.Decrement(ref _waiting);
        return false;
    }

    public override ExportResult Export(in Batch<Activity> activityBatch)
    {
        int count = (int)activityBatch.Count;
        ExportResult result = base.Export(activityBatch);
        Interlocked.Add(ref _waiting, -count);
        if (result == ExportResult.Failure)
            losses.Add(count);
        return result;
    }
}
