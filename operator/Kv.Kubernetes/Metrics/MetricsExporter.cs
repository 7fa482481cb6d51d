using System.Diagnostics.Metrics;
using Prometheus;

namespace Kv.Kubernetes.Metrics;

/// <summary>Copies the measurements of a meter to a prometheus-net registry, so that one instrument feeds both
/// Prometheus and OpenTelemetry. The adapter of prometheus-net is not used, because it would add a prefix to every
/// name, export counters as gauges, and keep the series of deleted objects for minutes.</summary>
public sealed class MetricsExporter : IDisposable
{
    private readonly Lock _observing = new();
    private readonly MeterListener _listener = new();
    private readonly MetricFactory _factory;
    private HashSet<Gauge.Child> _observed = [];

    public MetricsExporter(Meter meter)
    {
        _factory = Prometheus.Metrics.WithCustomRegistry(Registry);
        _factory.ExemplarBehavior = ExemplarBehavior.NoExemplars();
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter == meter)
                listener.EnableMeasurementEvents(instrument);
        };
        _listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Record(instrument, value, tags));
        _listener.SetMeasurementEventCallback<int>((instrument, value, tags, _) => Record(instrument, value, tags));
        _listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) => Record(instrument, value, tags));
        _listener.Start();
        Registry.AddBeforeCollectCallback(Observe);
    }

    public CollectorRegistry Registry { get; } = Prometheus.Metrics.NewCustomRegistry();

    public void Dispose() => _listener.Dispose();

    /// <summary>Reads the observable instruments into the registry. Outdated series are removed only after that, so
    /// that a concurrent scrape misses no series.</summary>
    private void Observe()
    {
        lock (_observing)
        {
            var before = _observed;
            _observed = [with(before.Count)];
            try
            {
                _listener.RecordObservableInstruments();
            }
            finally
            {
                foreach (var outdated in before.Where(gauge => !_observed.Contains(gauge)))
                    outdated.Remove();
            }
        }
    }

    private void Record(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        var labels = tags.ToArray();
        string[] names = Array.ConvertAll(labels, label => label.Key);
        string[] values = Array.ConvertAll(labels, label => $"{label.Value}");
        Array.Sort(names, values, StringComparer.Ordinal);
        (string name, string help) = (instrument.Name, instrument.Description?.ReplaceLineEndings(@"\n") ?? "");
        switch (instrument)
        {
            case Histogram<double> { Advice: var advice }:
                var buckets = new HistogramConfiguration { Buckets = advice?.HistogramBucketBoundaries?.ToArray() };
                _factory.CreateHistogram(name, help, names, buckets).WithLabels(values).Observe(value);
                break;
            case Counter<long> or Counter<double>:
                _factory.CreateCounter(name, help, names).WithLabels(values).Inc(value);
                break;
            case ObservableCounter<long> or ObservableCounter<double>:
                _factory.CreateCounter(name, help, names).WithLabels(values).IncTo(value);
                break;
            case UpDownCounter<long>:
                _factory.CreateGauge(name, help, names).WithLabels(values).Inc(value);
                break;
            default:
                var gauge = _factory.CreateGauge(name, help, names).WithLabels(values);
                gauge.Set(value);
                if (instrument.IsObservable)
                    _observed.Add(gauge);
                break;
        }
    }
}
