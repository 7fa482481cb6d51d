using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace Kv.Telemetry;

/// <summary>Exports the process's traces and metrics. Only this class and its helpers use the OpenTelemetry SDK, so the
/// SDK is never loaded if export is off.</summary>
public sealed class TelemetryExport : IDisposable
{
    // The .NET runtime's metrics: GC, heap, threads and exceptions.
    private const string RuntimeMeter = "System.Runtime";

    // The time limit for the final export, which must not hold up shutdown.
    private static readonly TimeSpan FlushMax = TimeSpan.FromSeconds(2);

    private readonly TracerProvider? _traces;
    private readonly MeterProvider? _metrics;

    private TelemetryExport(TracerProvider? traces, MeterProvider? metrics) => (_traces, _metrics) = (traces, metrics);

    /// <param name="source">The name of the ActivitySource to export.</param>
    /// <param name="meter">The name of the Meter to export, in addition to the runtime's.</param>
    /// <param name="onLost">Receives rate-limited reports of failed exports: the signal and the number lost.</param>
    public static TelemetryExport Start(
        TelemetrySettings settings, string source, string meter, TimeProvider clock, Action<string, long> onLost)
    {
        ArgumentNullException.ThrowIfNull(settings);
        ResourceBuilder resource = ResourceBuilder.CreateEmpty().AddTelemetrySdk().AddAttributes(
            settings.Resource.Select(pair => new KeyValuePair<string, object>(pair.Key, pair.Value)));
        TracerProvider? traces = settings.Traces is { } tracing
            ? StartTraces(tracing, resource, source, new ExportLosses("spans", clock, onLost))
            : null;
        MeterProvider? metrics = settings.Metrics is { } metering
            ? StartMetrics(metering, resource, meter, new ExportLosses("metric exports", clock, onLost))
            : null;
        return new TelemetryExport(traces, metrics);
    }

    /// <summary>Flushes pending telemetry, waiting at most 2 s.</summary>
    public void Dispose()
    {
        // Use background threads that can be abandoned, because the SDK's shutdown waits too long for a hung collector.
        Thread[] ends = [.. new IDisposable?[] { _traces, _metrics }.OfType<IDisposable>().Select(End)];
        long deadline = Environment.TickCount64 + (long)FlushMax.TotalMilliseconds;
        foreach (Thread end in ends)
            end.Join((int)Math.Max(0, deadline - Environment.TickCount64));
    }

    private static TracerProvider StartTraces(
        TraceSettings settings, ResourceBuilder resource, string source, ExportLosses losses)
    {
        var exporter = new SpanExporter(ToOptions(settings.Target), losses);
        return Sdk.CreateTracerProviderBuilder()
            .SetResourceBuilder(resource)
            .SetSampler(ToSampler(settings.Sampling))
            .AddSource(source)
            .AddProcessor(new SpanQueue(exporter, settings.Queue, losses))
            .Build()!;
    }

    private static MeterProvider StartMetrics(
        MetricSettings settings, ResourceBuilder resource, string meter, ExportLosses losses)
    {
        var exporter = new MetricExporter(ToOptions(settings.Target), losses);
        var reader = new PeriodicExportingMetricReader(
            exporter, (int)settings.Interval.TotalMilliseconds, (int)settings.Timeout.TotalMilliseconds);
        return Sdk.CreateMeterProviderBuilder()
            .SetResourceBuilder(resource)
            .AddMeter(meter, RuntimeMeter)
            .AddReader(reader)
            .Build()!;
    }

    private static Sampler ToSampler(SamplingRule rule)
    {
        Sampler root = rule.Ratio switch
        {
            <= 0 => new AlwaysOffSampler(),
            >= 1 => new AlwaysOnSampler(),
            _ => new TraceIdRatioBasedSampler(rule.Ratio),
        };
        return rule.FollowsParent ? new ParentBasedSampler(root) : root;
    }

    private static OtlpExporterOptions ToOptions(OtlpTarget target) => new()
    {
        Endpoint = target.Endpoint,
        Protocol = target.Transport == OtlpTransport.Grpc ? OtlpExportProtocol.Grpc : OtlpExportProtocol.HttpProtobuf,
        Headers = target.Headers,
        TimeoutMilliseconds = (int)target.Timeout.TotalMilliseconds,
    };

    private static Thread End(IDisposable provider)
    {
        var thread = new Thread(provider.Dispose) { Name = "telemetry-end", IsBackground = true };
        thread.Start();
        return thread;
    }
}
