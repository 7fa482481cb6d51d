using System.Collections.Concurrent;

namespace Kv.Server.Metrics;

/// <summary>Client request metrics.</summary>
public sealed class RequestMetrics
{
    /// <summary>Clients can report any version string. Versions beyond this limit share one series, so a client cannot
    /// exhaust the node's or Prometheus's memory.</summary>
    private const int ClientVersionsMax = 32;

    private readonly HistogramFamily _apply;
    private readonly HistogramFamily _request;
    private readonly ScalarFamily<Counter> _requests;
    private readonly ConcurrentDictionary<(bool IsStream, string Version), Counter> _byVersion = new();
    private readonly ConcurrentDictionary<string, OutcomeHistogram> _byType = new();

    // Caches the last lookup, because nearly all calls report the same client version.
    private volatile KnownClient? _lastUnary;

    public RequestMetrics(MetricRegistry registry)
    {
        _apply = registry.HistogramFamily(
            "etcd_server_apply_duration_seconds", Buckets.Apply, "Time taken to apply an entry.",
            "version", "op", "success");
        _request = registry.HistogramFamily(
            "etcd_server_request_duration_seconds", Buckets.Disk, "Time taken to serve a request.",
            "type", "success");
        _requests = registry.CounterFamily(
            "etcd_server_client_requests_total", "Client requests, by type and client API version.",
            "type", "client_api_version");
        StreamFailures = registry.CounterFamily(
            "etcd_network_server_stream_failures_total", "Client streams that failed.", "API", "Type");
        var range = registry.HistogramFamily(
            "etcd_server_range_duration_seconds", Buckets.Apply, "Duration of range reads.", "success");
        Range = new OutcomeHistogram(outcome => range.With(outcome));
    }

    public OutcomeHistogram Range { get; }

    /// <summary>Labelled by API (<c>watch</c>, <c>lease-keepalive</c>) and type (<c>receive</c>, <c>send</c>).
    /// </summary>
    public ScalarFamily<Counter> StreamFailures { get; }

    /// <summary>Returns the apply latency histogram of an operation. Cache the result.</summary>
    /// <param name="operation">The entry's field name, such as <c>Put</c> or <c>Txn</c>.</param>
    public OutcomeHistogram ApplyOf(string operation) =>
        new(outcome => _apply.With("v3", operation, outcome));

    /// <summary>Returns the request latency histogram of a method. Cache the result.</summary>
    /// <param name="type">The method, such as <c>Put</c> or <c>Range</c>.</param>
    public OutcomeHistogram RequestOf(string type) =>
        _byType.GetOrAdd(type, new OutcomeHistogram(outcome => _request.With(type, outcome)));

    /// <summary>The latencies of those methods that have succeeded at least once.</summary>
    public IEnumerable<HistogramReading> ReadSucceeded(params string[] types) =>
        types.Select(type => _byType.GetValueOrDefault(type)?.ReadSucceeded()).OfType<HistogramReading>();

    /// <summary>Counts a request under the <paramref name="version"/> that the client reported, if any.</summary>
    public void CountClient(bool isStream, string? version)
    {
        version ??= "unknown";
        if (!isStream && _lastUnary is { } known && known.Version == version)
        {
            known.Requests.Increment();
            return;
        }

        if (!_byVersion.TryGetValue((isStream, version), out var counter))
            counter = FirstOf(isStream, version);
        if (!isStream)
            _lastUnary = new KnownClient(version, counter);
        counter.Increment();
    }

    private Counter FirstOf(bool isStream, string version)
    {
        string name = _byVersion.Count < ClientVersionsMax ? version : "other";
        var counter = _requests.With(isStream ? "stream" : "unary", name);
        return name == version ? _byVersion.GetOrAdd((isStream, version), counter) : counter;
    }

    private sealed record KnownClient(string Version, Counter Requests);
}

/// <summary>A pair of latency histograms, for successes and for failures. Each series appears on its first observation.
/// </summary>
/// <param name="make">Gets or creates the series for the label value <c>true</c> or <c>false</c>.</param>
public sealed class OutcomeHistogram(Func<string, Histogram> make)
{
    private Histogram? _succeeded;
    private Histogram? _failed;

    public HistogramReading? ReadSucceeded() => _succeeded?.Read();

    public void Observe(TimeSpan elapsed, bool hasSucceeded) =>
        (hasSucceeded ? _succeeded ??= make("true") : _failed ??= make("false")).Observe(elapsed);
}
