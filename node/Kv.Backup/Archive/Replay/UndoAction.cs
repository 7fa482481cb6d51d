namespace Kv.Backup;

/// <summary>What an undo does with a key or a Kubernetes object, or why it leaves it alone.</summary>
public enum UndoAction
{
    Create,
    Update,
    Delete,

    /// <summary>The key did not exist at the target moment, and --delete-new was not given.</summary>
    KeepNew,

    /// <summary>The key had a lease that has ended. Without the lease it would stay forever.</summary>
    LeaseEnded,

    /// <summary>The object exists, and keeps its present content.</summary>
    Present,

    /// <summary>A controller takes care of such objects, or the object was already being deleted.</summary>
    Left,

    /// <summary>Writing the object would do harm, or would not last. Its note says why.</summary>
    Withheld,

    /// <summary>The key was to be written, but the cluster has changed since the comparison.</summary>
    Conflict,

    /// <summary>The cluster rejects the old value as too large, for example because its request limit was
    /// lowered.</summary>
    TooLarge,

    /// <summary>The object was written, and has been deleted again.</summary>
    Vanished,
}
