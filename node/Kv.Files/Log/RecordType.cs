namespace Kv.Files.Log;

/// <summary>The type of a WAL record (walpb.Record.type).</summary>
internal enum RecordType
{
    None = 0,
    Metadata = 1,
    Entry = 2,
    State = 3,

    /// <summary>Carries only the running checksum, which later records continue.</summary>
    Checksum = 4,
    Snapshot = 5,
}
