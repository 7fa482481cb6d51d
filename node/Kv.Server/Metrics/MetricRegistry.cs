namespace Kv.Server.Metrics;

/// <summary>All metric families of one node. They are registered during startup; afterwards the registry is read-only.
/// </summary>
public sealed class MetricRegistry
{
    private readonly SortedDictionary<string, MetricFamily> _families = [with(StringComparer.Ordinal)];

    /// <summary>The families, sorted by name.</summary>
    public IReadOnlyCollection<MetricFamily> Families => _families.Values;

    public Counter Counter(string name, string help) => CounterFamily(name, help).With();

    public ScalarFamily<Counter> CounterFamily(string name, string help, params string[] labels) =>
        Add(new ScalarFamily<Counter>(name, MetricKind.Counter, help, labels));

    public Gauge Gauge(string name, string help) => GaugeFamily(name, help).With();

    public ScalarFamily<Gauge> GaugeFamily(string name, string help, params string[] labels) =>
        Add(new ScalarFamily<Gauge>(name, MetricKind.Gauge, help, labels));

    /// <summary>A counter that is exposed as a gauge, because etcd does so and scrapers see the type.</summary>
    public ScalarFamily<Counter> GrowingGaugeFamily(string name, string help) =>
        Add(new ScalarFamily<Counter>(name, MetricKind.Gauge, help, []));

    public Histogram Histogram(string name, HistogramBuckets buckets, string help) =>
        HistogramFamily(name, buckets, help).With();

    public HistogramFamily HistogramFamily(
        string name, HistogramBuckets buckets, string help, params string[] labels) =>
        Add(new HistogramFamily(name, buckets, help, labels));

    public T Add<T>(T family)
        where T : MetricFamily
    {
        _families.Add(family.Name, family);
        return family;
    }
}
