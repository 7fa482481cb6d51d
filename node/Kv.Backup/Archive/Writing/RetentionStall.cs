using System.Text.Json.Serialization;

namespace Kv.Backup;

/// <summary>Why retention frees no log. The operator knows these names.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<StallCause>))]
public enum StallCause
{
    /// <summary>A hold without an end protects an expired file.</summary>
    Hold,

    /// <summary>A lock lasts much longer than a bucket's usual retention period.</summary>
    LongLock,

    /// <summary>The base with which the window should begin does not read back.</summary>
    DamagedBase,
}

/// <summary>Retention makes no progress, so the archive grows. Archiving and restores still work.</summary>
/// <param name="File">The URL of a file that is in the way.</param>
/// <param name="LockedUntil">Null unless the file has a lock whose end the bucket reveals.</param>
public sealed record RetentionStall(StallCause Cause, string File, DateTime? LockedUntil = null);
