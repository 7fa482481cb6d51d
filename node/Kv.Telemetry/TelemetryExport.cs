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
    public static readonly TimeSpan FlushMax = TimeSpan.FromSeconds(2);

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
        TracerProvider? traces = settings.Traces is null
            ? null
            : Configure(Sdk.CreateTracerProviderBuilder(), settings, source, clock, onLost).Build();
        MeterProvider? metrics = settings.Metrics is null
            ? null
            : Configure(Sdk.CreateMeterProviderBuilder(), settings, meter, clock, onLost).Build();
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

    /// <summary>Sets up the export of traces, which must be enabled in the settings.</summary>
    public static TracerProviderBuilder Configure(
        TracerProviderBuilder builder,
        TelemetrySettings settings,
        string source,
        TimeProvider clock,
        Action<string, long> onLost)
    {
        TraceSettings traces = settings.Traces!;
        var losses = new ExportLosses("spans", clock, onLost);
        return builder
            .SetResourceBuilder(ResourceOf(settings))
            .SetSampler(ToSampler(traces.Sampling))
            .AddSource(source)
            .AddProcessor(new SpanQueue(new SpanExporter(ToOptions(traces.Target), losses), traces.Queue, losses));
    }

    /// <summary>Sets up the export of metrics, which must be enabled in the settings.</summary>
    public static MeterProviderBuilder Configure(
        MeterProviderBuilder builder,
        TelemetrySettings settings,
        string meter,
        TimeProvider clock,
        Action<string, long> onLost)
    {
        MetricSettings metrics = settings.Metrics!;
        var exporter = new MetricExporter(ToOptions(metrics.Target), new ExportLosses("metric exports", clock, onLost));
        var reader = new PeriodicExportingMetricReader(
            exporter, (int)metrics.Interval.TotalMilliseconds, (int)metrics.Timeout.TotalMilliseconds);
        return builder.SetResourceBuilder(ResourceOf(settings)).AddMeter(meter, RuntimeMeter).AddReader(reader);
    }

    private static ResourceBuilder ResourceOf(TelemetrySettings settings) =>
        ResourceBuilder.CreateEmpty().AddTelemetrySdk().AddAttributes(
            settings.Resource.Select(pair => new KeyValuePair<string, object>(pair.Key, pair.Value)));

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
