namespace Kv.Store.Watching;

/// <summary>Receives the changes of watchers that are behind, for the debug log. Called on the hub's thread.</summary>
public interface IWatchTrace
{
    /// <param name="stream">The stream's number. Watch IDs are unique only within a stream.</param>
    /// <param name="nextRevision">The next revision that the watcher needs.</param>
    /// <param name="revision">The store's revision.</param>
    void OnChanged(WatcherChange change, long stream, long watchId, long nextRevision, long revision);
}

public enum WatcherChange
{
    StartedInHistory,
    StreamFull,
    HubOverloaded,
    CaughtUp,
    Compacted,
}
