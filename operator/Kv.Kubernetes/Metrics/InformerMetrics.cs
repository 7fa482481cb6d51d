using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace Kv.Kubernetes.Metrics;

/// <summary>Metrics of informer activity. Without them, a failing informer looks like an idle cluster.</summary>
internal sealed class InformerMetrics
{
    private readonly ConcurrentDictionary<string, Func<(int Objects, TimeSpan SinceContact)>> _informers = new();
    private readonly Counter<long> _lists;
    private readonly Counter<long> _watches;

    public InformerMetrics(Meter meter)
    {
        _lists = meter.CreateCounter<long>("kv_informer_lists_total", description: "Number of list requests.");
        _watches = meter.CreateCounter<long>("kv_informer_watches_total", description: "Number of watches started.");
        meter.CreateObservableGauge(
            "kv_informer_objects", () => Read(each => (long)each.Objects), description: "Number of cached objects.");
        meter.CreateObservableGauge(
            "kv_informer_last_contact_seconds", () => Read(each => each.SinceContact.TotalSeconds),
            description: "Seconds since the API server last answered a list or sent data on a watch.");
    }

    public void Track(string name, Func<(int Objects, TimeSpan SinceContact)> read) => _informers[name] = read;

    public void CountList(string name) => _lists.Add(1, Tag(name));

    public void CountWatch(string name) => _watches.Add(1, Tag(name));

    private static KeyValuePair<string, object?> Tag(string name) => new("name", name);

    private IEnumerable<Measurement<T>> Read<T>(Func<(int Objects, TimeSpan SinceContact), T> read)
        where T : struct =>
        _informers.Select(each => new Measurement<T>(read(each.Value()), Tag(each.Key)));
}
