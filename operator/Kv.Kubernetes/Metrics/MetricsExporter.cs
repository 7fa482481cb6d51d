using System.Diagnostics.Metrics;

namespace Kv.Kubernetes.Metrics;

/// <summary>Exports meters in the Prometheus text format. Instruments are named with their Prometheus names. Series
/// beyond an instrument's limit are dropped, so avoid object names in labels.</summary>
public sealed class MetricsExporter : IDisposable
{
    // Held while the callbacks of observable instruments run, so they must never take it.
    private readonly Lock _writing = new();
    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, MetricFamily> _families = new(StringComparer.Ordinal);
    private readonly MeterListener _listener = new();

    /// <param name="isWanted">Selects the meters to export.</param>
    public MetricsExporter(Func<Meter, bool> isWanted)
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (!isWanted(instrument.Meter) || MetricFamily.TryCreate(instrument) is not { } family)
                return;
            lock (_gate)
                _families[instrument.Name] = family;
            listener.EnableMeasurementEvents(instrument, family);
        };
        _listener.SetMeasurementEventCallback<long>((_, value, tags, state) => Record(state, value, tags));
        _listener.SetMeasurementEventCallback<int>((_, value, tags, state) => Record(state, value, tags));
        _listener.SetMeasurementEventCallback<double>((_, value, tags, state) => Record(state, value, tags));
        _listener.Start();
    }

    /// <summary>Collects and formats all metrics. Calls are serialized, because each starts by clearing the observable
    /// series and would erase the values of a concurrent call.</summary>
    public string Write()
    {
        lock (_writing)
        {
            ForEach(family => family.BeginObservation());
            _listener.RecordObservableInstruments();
            using var text = new StringWriter { NewLine = "\n" };
            ForEach(family => family.Write(text));
            return text.ToString();
        }
    }

    public void Dispose() => _listener.Dispose();

    private void ForEach(Action<MetricFamily> act)
    {
        lock (_gate)
        {
            foreach (var family in _families.Values)
                act(family);
        }
    }

    private void Record(object? state, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        lock (_gate)
            ((MetricFamily)state!).Record(value, tags);
    }
}
