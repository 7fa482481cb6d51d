using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Threading.Channels;
using k8s.Models;
using Kv.Kubernetes.Entities;
using Microsoft.Extensions.Logging;

namespace Kv.Kubernetes.Events;

/// <summary>Publishes Kubernetes events, which show the operator's decisions in <c>kubectl describe</c>. Publishing
/// never blocks. If the queue is full, new events are dropped and their count is logged.</summary>
public sealed class EventRecorder : IAsyncDisposable
{
    private const int WaitingMax = 1000;
    private static readonly TimeSpan FlushMax = TimeSpan.FromSeconds(5);

    private readonly Channel<RecordedEvent> _waiting =
        Channel.CreateBounded<RecordedEvent>(new BoundedChannelOptions(WaitingMax) { SingleReader = true });

    private readonly CancellationTokenSource _stop = new();
    private readonly EventSeries _series;
    private readonly ILogger _logger;
    private readonly TimeProvider _time;
    private readonly Task _writing;

    /// <param name="controller">The reporting controller, such as "kvoperator.io/kv-operator".</param>
    /// <param name="instance">The reporting instance, such as the pod name.</param>
    public EventRecorder(
        IKubernetesClient client,
        string controller,
        string instance,
        ILogger logger,
        TimeProvider? time = null)
    {
        _logger = logger;
        _time = time ?? TimeProvider.System;
        _series = new EventSeries(client, controller, instance, _time);
        _writing = Task.Run(WriteAsync);
    }

    /// <summary>Is raised for each event on the thread that publishes it, even if the event is never written to the API
    /// server.</summary>
    public event Action<RecordedEvent>? Published;

    /// <summary>Queues an event about an object.</summary>
    /// <param name="reason">One CamelCase word. Document it, because users alert on it.</param>
    /// <param name="message">The description; truncated to 1 kB.</param>
    /// <param name="action">The action taken, in one word; defaults to the reason.</param>
    public void Publish(
        k8s.IKubernetesObject<V1ObjectMeta> entity,
        string reason,
        string message,
        EventType type = EventType.Normal,
        string? action = null)
    {
        var change = new RecordedEvent(entity.MakeObjectReference(), reason, Cut(message), type, action ?? reason)
        {
            At = _time.GetUtcNow().UtcDateTime,
        };
        Published?.Invoke(change);
        if (!_waiting.Writer.TryWrite(change))
            Log.EventLost(_logger, reason, entity.Name(), "the event queue is full");
    }

    /// <summary>Flushes queued events, with a timeout.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!_waiting.Writer.TryComplete())
            return;
        _stop.CancelAfter(FlushMax);
        await _writing;
        _stop.Dispose();
    }

    [SuppressMessage("Design", "CA1031", Justification = "The top of a lane: no event is worth the operator.")]
    private async Task WriteAsync()
    {
        await foreach (var change in _waiting.Reader.ReadAllAsync())
        {
            try
            {
                if (!await _series.WriteAsync(change, _stop.Token))
                {
                    Log.EventLost(
                        _logger, change.Reason, change.Regarding.Name ?? "", "the object has too many events");
                }
            }
            catch (Exception exception)
            {
                Log.EventLost(_logger, change.Reason, change.Regarding.Name ?? "", exception.Message);
            }
        }
    }

    /// <summary>Shortens a message to fit an event's note, for which the API accepts up to 1024 bytes.</summary>
    private static string Cut(string message)
    {
        const int BytesMax = 1024;
        const string Dots = "...";
        if (Encoding.UTF8.GetByteCount(message) <= BytesMax)
            return message;
        var text = new StringBuilder();
        int left = BytesMax - Dots.Length;
        foreach (var rune in message.EnumerateRunes())
        {
            left -= rune.Utf8SequenceLength;
            if (left < 0)
                break;
            text.Append(rune);
        }

        return text.Append(Dots).ToString();
    }
}

/// <summary>An event waiting to be written.</summary>
public sealed record RecordedEvent(
    V1ObjectReference Regarding,
    string Reason,
    string Note,
    EventType Type,
    string Action)
{
    public DateTime At { get; init; }
}
