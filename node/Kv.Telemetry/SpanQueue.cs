using System.Diagnostics;
using OpenTelemetry;

namespace Kv.Telemetry;

/// <summary>Queues spans for export on a background thread. Ending a span never blocks: if the queue is full, the span
/// is dropped and counted. The SDK's own queue would drop it silently.</summary>
internal sealed class SpanQueue(SpanExporter spans, SpanQueueLimits limits, ExportLosses losses)
    : BatchActivityExportProcessor(
        spans,
        limits.SpansMax,
        (int)limits.Delay.TotalMilliseconds,
        (int)limits.Timeout.TotalMilliseconds,
        limits.BatchMax)
{
    public override void OnEnd(Activity data)
    {
        if (!data.Recorded)
            return;
        if (spans.TryAdmit(limits.SpansMax))
            base.OnEnd(data);
        else
            losses.Add(1);
    }
}
