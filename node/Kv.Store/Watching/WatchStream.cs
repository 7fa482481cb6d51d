using System.Diagnostics.CodeAnalysis;
using Kv.Memory;

namespace Kv.Store.Watching;

/// <summary>One Watch call, with any number of watchers. Requests may come from any thread. A single consumer calls
/// <see cref="TryRead"/> until it returns false, then waits for its <c>onReady</c> callback. The callback runs once per
/// wait and must not block.</summary>
public sealed class WatchStream
{
    // A watcher, or a request or a notice that waits.
    private const int ItemBytes = 512;

    // So many items are part of the stream's fixed cost. Further ones are counted in steps of this size.
    private const int FreeItems = 16;

    private readonly WatchHub _hub;
    private readonly WatchLimits _limits;
    private readonly Action _onReady;
    private readonly WatchResponseBuilder _responseBuilder;
    private readonly MemoryShare _memory;
    private long _itemBytes;
    private int _requests;
    private volatile bool _wasShortOfMemory;
    private volatile bool _isClosed;
    private volatile bool _isDropped;
    private volatile bool _isFinished;

    internal WatchStream(
        WatchHub hub, PendingTotal total, WatchIdentity identity, MemoryAccount memory, Action onReady,
        CancellationToken closed)
    {
        WatchLimits limits = hub.Limits;
        _hub = hub;
        _limits = limits;
        _onReady = onReady;
        _memory = memory.Streams;
        Outbox = new Outbox(limits, total, memory.Events, () => hub.Ask(new HubRequest.Room(this)), closed);
        _responseBuilder = new WatchResponseBuilder(limits, new WatchOutput(identity), hub.History);
    }

    /// <summary>Whether the next response must be measured by reading a large revision, which can take seconds.
    /// </summary>
    public bool NeedsScan => _responseBuilder.NeedsScan;

    /// <summary>Whether the gRPC service should stop reading requests until more responses have been sent.</summary>
    public bool IsSaturated
    {
        get
        {
            bool isShort = !_memory.HasRoom(0);
            if (isShort)
                _wasShortOfMemory = true;
            return Volatile.Read(ref _requests) + Outbox.Notices >= (isShort ? FreeItems : _limits.RequestsMax);
        }
    }

    /// <summary>Whether the stream will never have more responses than it has now, because the client can send no
    /// more requests and no watcher is left, or because of a <see cref="Denial"/>.</summary>
    public bool IsFinished => _isFinished;

    /// <summary>Whether a watcher has ever been created. Read it only after <see cref="IsFinished"/>.</summary>
    public bool HasHadWatchers => State.HasHadWatchers;

    /// <summary>Set it before the first request. Null allows everything.</summary>
    public IWatchRights? Rights { get; set; }

    /// <summary>Whether the next request has arrived alone. An idle hub then handles it on the caller's thread, which
    /// takes less time than waking its own. Requests that arrive together are cheaper as one batch.</summary>
    public bool IsRequestAlone { get; set; }

    /// <summary>The lost right that has ended the stream, if any. Read it only after <see cref="IsFinished"/>.
    /// </summary>
    public KvError Denial { get; internal set; }

    /// <summary>Whether the <see cref="Denial"/> has also ended watchers that were not denied.</summary>
    public bool HadOtherWatchers { get; internal set; }

    /// <summary>Identifies the stream in the debug log.</summary>
    internal long Number { get; init; }

    internal Outbox Outbox { get; }

    internal bool HasRoomForWatcher => State.Watchers.Count < FreeItems || _memory.HasRoom(0);

    /// <summary>Whether the stream has been closed, even if that request is still in the hub's queue.</summary>
    internal bool IsClosed => _isClosed;

    /// <summary>The stream's watchers and other state. Only the hub's thread changes it.</summary>
    internal StreamState State { get; } = new();

    /// <summary>Requests a new watcher.</summary>
    /// <param name="refusal">The reason to reject it, which is then sent in order with the other responses.</param>
    public void Create(WatchCreate request, string? refusal = null)
    {
        Interlocked.Increment(ref _requests);
        _hub.Ask(new HubRequest.Create(this, request, refusal), IsRequestAlone);
        UpdateAccount();
    }

    public void Cancel(long watchId)
    {
        Interlocked.Increment(ref _requests);
        _hub.Ask(new HubRequest.Cancel(this, watchId), IsRequestAlone);
    }

    /// <summary>Requests a progress notification for the whole stream.</summary>
    public void RequestProgress()
    {
        Interlocked.Increment(ref _requests);
        _hub.Ask(new HubRequest.Progress(this), IsRequestAlone);
        UpdateAccount();
    }

    /// <summary>Reports that the client has closed its side of the stream.</summary>
    public void EndRequests() => _hub.Ask(new HubRequest.End(this));

    /// <summary>Gets the next response. This releases the previous one, so the consumer must have flushed it.
    /// </summary>
    /// <param name="mayScan">If false, it also returns false before a response that <see cref="NeedsScan"/>.</param>
    public bool TryRead([NotNullWhen(true)] out WatchOutput? output, bool mayScan = true)
    {
        if (_responseBuilder.TakeWritten() is { IsEmpty: false } written)
            Outbox.Release(written);

        UpdateAccount();
        output = _responseBuilder.TryCut(Outbox, mayScan);
        return output is not null;
    }

    /// <summary>Closes the stream. No responses can be read afterwards.</summary>
    public void Close()
    {
        _isClosed = true;
        Outbox.Close();
        _hub.Ask(new HubRequest.Close(this));
    }

    internal void Recheck(List<Watcher> watchers) => _hub.Ask(new HubRequest.Recheck(this, watchers));

    internal void Wake() => _onReady();

    internal void Finish()
    {
        _isFinished = true;
        if (Outbox.Nudge())
            Wake();
    }

    /// <summary>Called when the hub has dropped the requests and watchers of the closed stream.</summary>
    internal void OnDropped()
    {
        _isDropped = true;
        _memory.Add(-Interlocked.Exchange(ref _itemBytes, 0));
    }

    /// <summary>Called when the hub has handled a request. May wake the consumer so that a saturated stream resumes
    /// reading requests.</summary>
    internal void OnAnswered()
    {
        int left = Interlocked.Decrement(ref _requests);
        if ((left == _limits.RequestsMax / 2 || (left == 0 && _wasShortOfMemory)) && Outbox.Nudge())
            Wake();
    }

    private void UpdateAccount()
    {
        long items = (long)State.Watchers.Count + Math.Max(Volatile.Read(ref _requests), Outbox.Notices);
        long bytes = (items - (items % FreeItems)) * ItemBytes;
        if (bytes == Volatile.Read(ref _itemBytes))
            return;
        _memory.Add(bytes - Interlocked.Exchange(ref _itemBytes, bytes));
        if (_isDropped)
            OnDropped();
    }
}
