namespace Kv;

/// <summary>Why kv-node has exited with code 1. The name ends its fatal log line, in the field <c>exit-reason</c>,
/// where the operator reads it. Names must not change, and a reader treats an unknown one as <see cref="Other"/>.
/// </summary>
public enum ExitReason
{
    Other,

    /// <summary>The process lacks memory, file descriptors or a permission.</summary>
    Environment,
    DiskFull,

    /// <summary>A read or a write has failed. The data may be sound.</summary>
    DiskError,

    /// <summary>The database fails its checks or is missing, and no peer can send one.</summary>
    DatabaseDamaged,

    /// <summary>The database must be replaced, and the volume has no room for a second one.</summary>
    NoRoomToRepair,

    /// <summary>The database passes its checks, but differs from the majority's.</summary>
    Outvoted,
    LogDamaged,

    /// <summary>The WAL lacks entries that the member has had. The database may be their only copy.</summary>
    EntriesLost,

    /// <summary>The data directory is empty, although the member has had data.</summary>
    DataMissing,
}

/// <summary>Ends the member for a known reason. The message tells the administrator what to do.</summary>
public sealed class MemberExitException(ExitReason reason, string message, Exception? cause = null)
    : Exception(message, cause)
{
    public ExitReason Reason { get; } = reason;
}
