namespace Kv.Store.Watching;

/// <summary>The rights of a stream's caller. The hub asks when it creates a watcher, and after each change of users or
/// roles, so delivering an event needs no check.</summary>
public interface IWatchRights
{
    /// <summary>Checks that the caller may read the range now. Runs on the hub's thread.</summary>
    KvError Check(WatchRange range);

    /// <summary>Runs <paramref name="then"/> on any thread, once this member has applied all changes that were
    /// committed before now, or has failed to. Must not block.</summary>
    void CatchUp(Action then);

    /// <summary>The reason that the client gets with the cancellation of a watcher.</summary>
    string Describe(KvError denial);
}
