namespace Kv.Kubernetes;

public enum WatchEventType
{
    Added,
    Modified,

    /// <summary>The object was deleted or no longer matches the selector. The event carries its last state.</summary>
    Deleted,

    /// <summary>A progress notification. The object contains only a resource version.</summary>
    Bookmark,
}
