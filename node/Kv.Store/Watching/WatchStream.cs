using System.Diagnostics.CodeAnalysis;

namespace Kv.Store.Watching;

/// <summary>One Watch call, with any number of watchers. Requests may come from any thread. A single consumer calls
/// <see cref="TryRead"/> until it returns false, then waits for its <c>onReady</c> callback. The callback runs once per
/// wait and must not block.</summary>
public sealed class WatchStream
{
    // A watcher, or a request or a notice that waits.
    private const int ItemBytes = 512;

    private readonly WatchHub _hub;
    private readonly WatchLimits _limits;
    private readonly Action _onReady;
    private readonly WatchResponseBuilder _responseBuilder;
    private int _requests;
    private volatile bool _isClosed;

    internal WatchStream(WatchHub hub, WatchLimits limits, PendingTotal total, WatchIdentity identity, Action onReady)
    {
        _hub = hub;
        _limits = limits;
        _onReady = onReady;
        Outbox = new Outbox(limits, total);
        _responseBuilder = new WatchResponseBuilder(limits, new WatchOutput(identity), hub.History);
    }

    /// <summary>Whether the gRPC service should stop reading requests until more responses have been sent.</summary>
    public bool IsSaturated => Volatile.Read(ref _requests) + Outbox.Notices >= _limits.RequestsMax;

    /// <summary>Identifies the stream in the debug log.</summary>
    internal long Number { get; init; }

    internal Outbox Outbox { get; }

    /// <summary>Stays open until the hub's thread has dropped the stream's requests and watchers.</summary>
    internal StreamAccount? Account { get; init; }

    /// <summary>Whether the stream has been closed, even if that request is still in the hub's queue.</summary>
    internal bool IsClosed => _isClosed;

    /// <summary>The stream's watchers and other state. Only the hub's thread changes it.</summary>
    internal StreamState State { get; } = new();

    /// <summary>Requests a new watcher. <paramref name="refuse"/> is called synchronously, and returns the reason to
    /// reject the range or null to allow it.</summary>
    public void Create(WatchCreate request, Func<WatchRange, string?>? refuse = null)
    {
        Interlocked.Increment(ref _requests);
        _hub.Ask(new HubRequest.Create(this, request, refuse?.Invoke(request.Range)));
        UpdateAccount();
    }

    public void Cancel(long watchId)
    {
        Interlocked.Increment(ref _requests);
        _hub.Ask(new HubRequest.Cancel(this, watchId));
    }

    /// <summary>Requests a progress notification for the whole stream.</summary>
    public void RequestProgress()
    {
        Interlocked.Increment(ref _requests);
        _hub.Ask(new HubRequest.Progress(this));
    }

    /// <summary>Gets the next response. This releases the previous one, so the consumer must have flushed it.
    /// </summary>
    public bool TryRead([NotNullWhen(true)] out WatchOutput? output)
    {
        if (_responseBuilder.TakeWritten(out long cost, out int events) && Outbox.Release(cost, events))
            _hub.Ask(new HubRequest.Room(this));

        UpdateAccount();
        output = _responseBuilder.TryCut(Outbox);
        return output is not null;
    }

    /// <summary>Closes the stream. No responses can be read afterwards.</summary>
    public void Close()
    {
        _isClosed = true;
        Outbox.Close();
        _hub.Ask(new HubRequest.Close(this));
    }

    internal void Wake() => _onReady();

    internal void ChargeForEvents(long bytes)
    {
        Outbox.AddShare(bytes);
        UpdateAccount();
    }

    /// <summary>Called when the hub has handled a request. May wake the consumer so that a saturated stream resumes
    /// reading requests.</summary>
    internal void OnAnswered()
    {
        if (Interlocked.Decrement(ref _requests) == _limits.RequestsMax / 2 && Outbox.Nudge())
            Wake();
    }

    // The call of a client that is being cut off ends only later. Until then its events are dropped.
    private void UpdateAccount()
    {
        long items = (long)State.Watchers.Count + Math.Max(Volatile.Read(ref _requests), Outbox.Notices);
        if (Account?.Set((items * ItemBytes) + Outbox.Share) == false)
            Outbox.Close();
    }
}
