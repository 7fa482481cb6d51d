using System.Diagnostics;
using System.Diagnostics.Metrics;
using Kv.Primitives;

namespace Kv.Server.Metrics;

/// <summary>Publishes a registry through a <see cref="Meter"/>, for listeners such as the OpenTelemetry SDK or
/// <c>dotnet-counters</c>. Counters and gauges are observable instruments, which cost nothing until they are collected.
/// .NET has no observable histogram, so each observation is forwarded. That costs several times more than our own
/// histogram, so it happens only while a listener is attached. An exported histogram therefore counts from that moment,
/// and appears only after its first observation.</summary>
public sealed class MeterBridge : IDisposable
{
    public const string MeterName = "Kv.Node";

    private readonly Meter _meter = new(MeterName, ProductText.ServerVersion);

    public MeterBridge(MetricRegistry registry)
    {
        foreach (var family in registry.Families)
        {
            switch (family.Kind)
            {
                case MetricKind.Counter:
                    _meter.CreateObservableCounter(family.Name, () => Collector.Of(family).Values, null, family.Help);
                    break;
                case MetricKind.Gauge:
                    _meter.CreateObservableGauge(family.Name, () => Collector.Of(family).Values, null, family.Help);
                    break;
                case MetricKind.Histogram:
                    ((HistogramFamily)family).PublishTo(_meter);
                    break;
            }
        }
    }

    public void Dispose() => _meter.Dispose();

    private sealed class Collector : IMetricVisitor
    {
        public List<Measurement<double>> Values { get; } = [];

        public static Collector Of(MetricFamily family)
        {
            var collector = new Collector();
            family.Visit(collector);
            return collector;
        }

        public void Visit(MetricFamily family, MetricLabels labels, double value) =>
            Values.Add(new Measurement<double>(value, labels.ToTags()));

        public void Visit(MetricFamily family, MetricLabels labels, Histogram histogram) =>
            throw new UnreachableException($"The histogram {family.Name} cannot be polled.");
    }
}
