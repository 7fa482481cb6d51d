using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using System.Text;

namespace Kv.Server.Metrics;

public enum MetricKind
{
    Counter,
    Gauge,
    Histogram,
}

/// <summary>A named metric and all of its series.</summary>
public abstract class MetricFamily(string name, MetricKind kind, string help)
{
    public string Name { get; } = name;

    public MetricKind Kind { get; } = kind;

    public string Help { get; } = help;

    /// <summary>Passes each series to <paramref name="visitor"/>.</summary>
    public abstract void Visit(IMetricVisitor visitor);
}

/// <summary>Receives the series of a family in output order.</summary>
public interface IMetricVisitor
{
    void Visit(MetricFamily family, MetricLabels labels, double value);

    void Visit(MetricFamily family, MetricLabels labels, Histogram histogram);
}

/// <summary>The labels that identify a series within its family, sorted by name as in the Prometheus client libraries.
/// </summary>
public sealed record MetricLabels(IReadOnlyList<KeyValuePair<string, string>> Pairs)
{
    public static MetricLabels None { get; } = new([]);

    /// <summary>The labels in Prometheus text format, without braces: <c>a="b",c="d"</c>.</summary>
    public string Text { get; } = string.Join(',', Pairs.Select(pair => $"{pair.Key}=\"{Escape(pair.Value)}\""));

    /// <summary>Converts the labels to tags for a Meter instrument.</summary>
    public KeyValuePair<string, object?>[] ToTags() =>
        [.. Pairs.Select(pair => new KeyValuePair<string, object?>(pair.Key, pair.Value))];

    public static MetricLabels Of(params ReadOnlySpan<(string Name, string Value)> pairs)
    {
        var sorted = new KeyValuePair<string, string>[pairs.Length];
        for (int index = 0; index < pairs.Length; index++)
            sorted[index] = new(pairs[index].Name, pairs[index].Value);
        Array.Sort(sorted, (left, right) => string.CompareOrdinal(left.Key, right.Key));
        return new MetricLabels(sorted);
    }

    private static string Escape(string value) =>
        new StringBuilder(value).Replace("\\", "\\\\").Replace("\"", "\\\"").Replace("\n", "\\n").ToString();
}

/// <summary>A family that creates each series on first use and keeps it. <typeparamref name="T"/> is the series type.
/// </summary>
public abstract class StoredFamily<T>(string name, MetricKind kind, string help, IReadOnlyList<string> labelNames)
    : MetricFamily(name, kind, help)
    where T : class
{
    private readonly Lock _lock = new();
    private ImmutableSortedDictionary<string, (MetricLabels Labels, T Series)> _series =
        ImmutableSortedDictionary.Create<string, (MetricLabels Labels, T Series)>(StringComparer.Ordinal);

    /// <summary>Returns the series for these label values, given in the order of the family's label names. This does a
    /// lookup, so cache the result on hot paths.</summary>
    public T With(params ReadOnlySpan<string> values)
    {
        Invariant.Require(values.Length == labelNames.Count);
        var pairs = new (string, string)[values.Length];
        for (int index = 0; index < pairs.Length; index++)
            pairs[index] = (labelNames[index], values[index]);

        var labels = MetricLabels.Of(pairs);
        lock (_lock)
        {
            if (_series.TryGetValue(labels.Text, out var known))
                return known.Series;
            var made = Make(labels);
            _series = _series.Add(labels.Text, (labels, made));
            return made;
        }
    }

    /// <summary>Removes all series. Used for metrics whose label holds the current version or state, which have only
    /// one series at a time.</summary>
    public void Clear()
    {
        lock (_lock)
            _series = _series.Clear();
    }

    public override void Visit(IMetricVisitor visitor)
    {
        foreach (var (labels, series) in Volatile.Read(ref _series).Values)
            Visit(visitor, labels, series);
    }

    protected abstract T Make(MetricLabels labels);

    protected abstract void Visit(IMetricVisitor visitor, MetricLabels labels, T series);
}

/// <summary>A family of counters or gauges.</summary>
public sealed class ScalarFamily<T>(string name, MetricKind kind, string help, IReadOnlyList<string> labelNames)
    : StoredFamily<T>(name, kind, help, labelNames)
    where T : class, IScalar, new()
{
    protected override T Make(MetricLabels labels) => new();

    protected override void Visit(IMetricVisitor visitor, MetricLabels labels, T series) =>
        visitor.Visit(this, labels, series.Value);
}

public sealed class HistogramFamily(
    string name, HistogramBuckets buckets, string help, IReadOnlyList<string> labelNames)
    : StoredFamily<Histogram>(name, MetricKind.Histogram, help, labelNames)
{
    // Set once, during node startup.
    private Histogram<double>? _instrument;

    /// <summary>Whether the instrument has a listener.</summary>
    internal bool HasListener => _instrument is { Enabled: true };

    /// <summary>Publishes this family through <paramref name="meter"/>, with its bucket bounds as advice for
    /// aggregators.</summary>
    internal void PublishTo(Meter meter) => _instrument = meter.CreateHistogram(
        Name,
        unit: null,
        Help,
        tags: null,
        new InstrumentAdvice<double> { HistogramBucketBoundaries = buckets.Bounds });

    /// <summary>Forwards one observation to the listeners. Call this only if <see cref="HasListener"/> is
    /// true.</summary>
    internal void Record(double value, KeyValuePair<string, object?>[] tags) => _instrument!.Record(value, tags);

    protected override Histogram Make(MetricLabels labels) => new(buckets, this, labels.ToTags());

    protected override void Visit(IMetricVisitor visitor, MetricLabels labels, Histogram series) =>
        visitor.Visit(this, labels, series);
}

/// <summary>A family whose series are read from a callback when metrics are collected.</summary>
public sealed class CallbackFamily(
    string name, MetricKind kind, string help, Func<IEnumerable<(MetricLabels Labels, double Value)>> read)
    : MetricFamily(name, kind, help)
{
    public override void Visit(IMetricVisitor visitor)
    {
        foreach (var (labels, value) in read())
            visitor.Visit(this, labels, value);
    }
}
