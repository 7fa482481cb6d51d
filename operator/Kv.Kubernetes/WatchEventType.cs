namespace Kv.Kubernetes;

public enum WatchEventType
{
    Added,
    Modified,

    /// <summary>The object was deleted or no longer matches the selector. The event carries its last state.</summary>
    Deleted,

    /// <summary>The event only reports the watch's progress. Its object contains nothing but a resource
    /// version.</summary>
    Bookmark,
}
