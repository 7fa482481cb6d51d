namespace Kv.Kubernetes.Informers;

/// <summary>A change seen by an informer. Both objects are shared with the cache; clone them before modifying them.
/// </summary>
/// <param name="Type">Added, modified or deleted.</param>
/// <param name="Old">The previous state; null if the object was not cached.</param>
/// <param name="New">The current state, or the last known state of a deleted object.</param>
public sealed record EntityChange<TEntity>(WatchEventType Type, TEntity? Old, TEntity New)
{
    /// <summary>Whether the deletion was inferred from the object's absence. If so, the reported state may be stale.
    /// </summary>
    public bool IsTombstone { get; init; }

    /// <summary>Whether this is a periodic resync of an unchanged object.</summary>
    public bool IsResync { get; init; }
}
