namespace Kv.Telemetry;

/// <summary>Export settings; export is off by default. This type does not use the OpenTelemetry SDK, so checking it
/// does not load the SDK.</summary>
public sealed record TelemetrySettings
{
    public static TelemetrySettings Off { get; } = new();

    /// <summary>Null if traces are not exported.</summary>
    public TraceSettings? Traces { get; init; }

    /// <summary>Null if metrics are not exported.</summary>
    public MetricSettings? Metrics { get; init; }

    /// <summary>The resource attributes attached to all exported data.</summary>
    public IReadOnlyDictionary<string, string> Resource { get; init; } = new Dictionary<string, string>();

    public bool IsOn => Traces is not null || Metrics is not null;
}

/// <summary>An OTLP collector.</summary>
/// <param name="Endpoint">The full URL, including the signal's path for HTTP.</param>
/// <param name="Headers">The unparsed value of the headers variable. It may contain secrets.</param>
/// <param name="Timeout">The timeout of one request. Its data is dropped if it times out.</param>
public sealed record OtlpTarget(Uri Endpoint, OtlpTransport Transport, string Headers, TimeSpan Timeout);

/// <summary>The transport protocol for OTLP.</summary>
public enum OtlpTransport
{
    Grpc,
    HttpProtobuf,
}

/// <param name="Sampling">Selects the traces to export.</param>
/// <param name="Queue">The limits of the export queue.</param>
public sealed record TraceSettings(OtlpTarget Target, SamplingRule Sampling, SpanQueueLimits Queue);

/// <summary>Selects the traces to export.</summary>
/// <param name="Ratio">The fraction of root traces to sample, from 0 to 1. The trace ID decides, so all processes make
/// the same choice.</param>
/// <param name="FollowsParent">Whether a span with a parent follows the parent's sampling decision.</param>
public sealed record SamplingRule(double Ratio, bool FollowsParent);

/// <param name="SpansMax">The queue's capacity. Further spans are dropped.</param>
/// <param name="BatchMax">The maximum number of spans in one request.</param>
/// <param name="Delay">How long a span may wait for its batch to fill.</param>
/// <param name="Timeout">The timeout for exporting one batch.</param>
public sealed record SpanQueueLimits(int SpansMax, int BatchMax, TimeSpan Delay, TimeSpan Timeout)
{
    /// <summary>The defaults from the OpenTelemetry specification.</summary>
    public static SpanQueueLimits Default { get; } =
        new(2048, 512, TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(30));
}

/// <param name="Interval">The time between exports.</param>
/// <param name="Timeout">The timeout of one export.</param>
public sealed record MetricSettings(OtlpTarget Target, TimeSpan Interval, TimeSpan Timeout);
