using System.Globalization;
using k8s.Models;
using Kv.Kubernetes.Client;
using Kv.Kubernetes.Json;

namespace Kv.Kubernetes.Events;

/// <summary>Writes events. If an event repeats within six minutes, the existing event's count is incremented, so a
/// long-lasting fault shows as one line.
///
/// Normal events record decisions and are always written. Warnings can quote a different error each time, so they are
/// rate limited per object and reason: a burst, then one every five minutes (client-go's values).</summary>
internal sealed class EventSeries(IKubernetesClient client, string controller, string instance, TimeProvider time)
{
    private const int KnownMax = 4096;
    private const int BurstOfObject = 25;
    private const double PerSecondOfObject = 1 / 300.0;
    private static readonly TimeSpan SeriesGap = TimeSpan.FromMinutes(6);

    private readonly Dictionary<EventKey, Series> _known = [];
    private readonly Dictionary<string, TokenBucket> _budgets = [];

    /// <summary>Writes an event, or increments the count of an equal recent event. Returns false if the rate limit
    /// dropped the event.</summary>
    public async Task<bool> WriteAsync(RecordedEvent change, CancellationToken cancellationToken)
    {
        Forget();
        var key = new EventKey(change.Regarding.Uid ?? "", change.Reason, change.Note, change.Type, change.Action);
        if (_known.TryGetValue(key, out var series))
        {
            series.Count++;
            series.LastAt = time.GetTimestamp();
            if (await TryCountUpAsync(series, change.At, cancellationToken))
                return true;
            _known.Remove(key); // the event has expired on the server
        }

        if (change.Type == EventType.Warning && !BudgetOf($"{key.Uid} {key.Reason}").TryTake())
            return false;
        var written = await client.CreateAsync(NewEvent(change), cancellationToken);
        _known[key] = new Series(written) { LastAt = time.GetTimestamp() };
        return true;
    }

    private async Task<bool> TryCountUpAsync(Series series, DateTime at, CancellationToken cancellationToken)
    {
        var last = new Eventsv1EventSeries { Count = series.Count, LastObservedTime = at };
        try
        {
            await client.PatchAsync(series.Written, MergePatches.Of(new { series = last }), cancellationToken);
            return true;
        }
        catch (KubernetesException exception) when (exception.IsNotFound)
        {
            return false;
        }
    }

    private Eventsv1Event NewEvent(RecordedEvent change) => new()
    {
        Metadata = new()
        {
            // As in client-go, the object name plus a timestamp makes the event name unique.
            Name = $"{change.Regarding.Name}.{change.At.Ticks.ToString("x", CultureInfo.InvariantCulture)}",
            NamespaceProperty = change.Regarding.NamespaceProperty ?? "default",
        },
        EventTime = change.At,
        ReportingController = controller,
        ReportingInstance = instance,
        Action = change.Action,
        Reason = change.Reason,
        Regarding = change.Regarding,
        Note = change.Note,
        Type = change.Type.ToString(),
    };

    private TokenBucket BudgetOf(string key)
    {
        if (!_budgets.TryGetValue(key, out var budget))
        {
            if (_budgets.Count >= KnownMax)
                _budgets.Clear(); // bounds memory, at the cost of a few extra events
            _budgets[key] = budget = new TokenBucket(PerSecondOfObject, BurstOfObject, time);
        }

        return budget;
    }

    private void Forget()
    {
        foreach ((var key, var series) in _known)
        {
            if (time.GetElapsedTime(series.LastAt) >= SeriesGap)
                _known.Remove(key); // safe during enumeration
        }

        if (_known.Count >= KnownMax)
            _known.Clear();
    }

    private readonly record struct EventKey(string Uid, string Reason, string Note, EventType Type, string Action);

    private sealed class Series(Eventsv1Event written)
    {
        public Eventsv1Event Written { get; } = written;

        public int Count { get; set; } = 1;

        public long LastAt { get; set; }
    }
}
