namespace Kv.Store.Watching;

/// <summary>The state of a watch stream that only the hub's thread accesses.</summary>
internal sealed class StreamState
{
    public Dictionary<long, Watcher> Watchers { get; } = [];

    /// <summary>The next automatic watch ID. It only grows, so no ID is assigned twice.</summary>
    public long NextId { get; private set; }

    /// <summary>Whether a progress request is waiting for all of the stream's watchers to catch up.</summary>
    public bool HasPendingProgress { get; set; }

    /// <summary>When the next periodic progress notification is due; null if no watcher has requested them.</summary>
    public TimeSpan? ProgressDue { get; set; }

    /// <summary>The stream's index in the dispatcher's list; null if it has no watchers there.</summary>
    public int? ListIndex { get; set; }

    /// <summary>The number of watchers that are <see cref="WatcherState.Lost"/>.</summary>
    public int LostCount { get; set; }

    public bool HasHadWatchers { get; set; }

    public bool HasEndedRequests { get; set; }

    public bool IsClosed { get; set; }

    public long ChooseId()
    {
        while (Watchers.ContainsKey(NextId))
            NextId++;
        return NextId++;
    }
}
