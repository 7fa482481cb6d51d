namespace Kv.Interop.Tests.Differential;

/// <summary>What happens to the cluster during one round.</summary>
internal enum Fault
{
    /// <summary>A member is killed, and starts again while the operations go on.</summary>
    Kill,

    /// <summary>A member is killed just after it has been asked to compact.</summary>
    KillInCompaction,

    /// <summary>A member is killed just after it has been asked to defragment.</summary>
    KillInDefragmentation,

    /// <summary>All members are killed just after a write has been sent.</summary>
    KillAll,

    /// <summary>A member's process is frozen for the whole round.</summary>
    Pause,

    /// <summary>A member is stopped until the others have dropped the log that it needs, so it gets a snapshot.
    /// </summary>
    LeaveBehind,

    /// <summary>All members are defragmented while the operations go on.</summary>
    Defragment,

    /// <summary>A member loses its data and is removed. After the operations, a new member joins.</summary>
    Replace,

    /// <summary>All members are restored from one member's snapshot.</summary>
    Restore,

    /// <summary>The same with <c>--bump-revision</c>. The model is restored in the same way.</summary>
    BumpedRestore,
}
