namespace Kv.Files;

/// <summary>What a <see cref="CorruptDataException"/> is about. It decides the repair and the exit reason.</summary>
public enum DamagedPart
{
    /// <summary>Nothing that a member could repair: a backup, or an entry that all members have.</summary>
    Other,

    /// <summary>A database file.</summary>
    Database,

    /// <summary>A segment of the WAL, or a record in it.</summary>
    Segment,

    /// <summary>The WAL as a whole: it is missing, or lacks segments or entries.</summary>
    Log,
}
