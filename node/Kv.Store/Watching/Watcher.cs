namespace Kv.Store.Watching;

/// <summary>One watcher of a stream. Only the hub's thread accesses it, except for <see cref="Mail"/>.</summary>
internal sealed class Watcher(WatchStream stream, long id, WatchCreate request)
{
    public WatchStream Stream { get; } = stream;

    public long Id { get; } = id;

    public WatchCreate Request { get; } = request;

    /// <summary>The batch to which the watcher's next events are added.</summary>
    public WatcherBatch Mail { get; set; } = new();

    public WatcherState State { get; set; }

    /// <summary>The next revision to deliver. For a live watcher this is only a lower bound, because it has received
    /// everything up to the hub's revision.</summary>
    public long Next { get; set; }

    /// <summary>Whether the watcher has received events in the current progress interval.</summary>
    public bool HasRecentEvents { get; set; }

    /// <summary>The watchers that were suspended together with this one; null unless it is suspended. The list also
    /// identifies that suspension, so that the time of an earlier one cannot end a later one.</summary>
    public List<Watcher>? Suspension { get; set; }

    /// <summary>The watcher's group in the live or catch-up index.</summary>
    public WatchGroup? Group { get; set; }

    public int GroupIndex { get; set; }

    /// <summary>The watcher's position in the catch-up list.</summary>
    public int CatchUpIndex { get; set; }
}

internal enum WatcherState
{
    /// <summary>Up to date; receives events as they are published.</summary>
    Live,

    /// <summary>Catching up from history.</summary>
    Behind,

    /// <summary>Behind, and paused until its stream has room.</summary>
    Waiting,

    /// <summary>Its caller has no right to it at the moment. It gets no events until the right returns, or until it
    /// ends because the right stays away.</summary>
    Suspended,

    /// <summary>Its next revision was compacted. The client has been notified, and the watcher stays until it is
    /// cancelled.</summary>
    Lost,
}
