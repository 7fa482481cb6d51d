namespace Kv.Store.Watching;

/// <summary>The rights of a stream's caller. The hub asks when it creates a watcher, and after each change of users or
/// roles, so delivering an event needs no check.</summary>
public interface IWatchRights
{
    /// <summary>Checks that the caller may read the range now. Runs on the hub's thread.</summary>
    KvError Check(WatchRange range);

    /// <summary>Runs <paramref name="then"/> on any thread, once a right that is still missing counts as gone. Until
    /// then, the right may be granted again, or this member may find that it was lagging. Must not block.</summary>
    void AwaitLastCheck(KvError denial, Action then);

    /// <summary>Whether watchers that have lost their rights end the whole stream. Otherwise each is canceled.
    /// </summary>
    /// <param name="areAll">Whether the stream has no other watcher.</param>
    bool EndsStream(bool areAll);

    /// <summary>The reason that the client gets with the cancellation of a watcher.</summary>
    string Describe(KvError denial);
}
