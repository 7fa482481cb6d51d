namespace Kv.Files.Log;

/// <summary>Infers from the order of records how much of a segment had been synced when they were written. Two patterns
/// prove an fsync:
/// <list type="bullet">
/// <item>A checksum record that is not the segment's first. kv-node writes one after each fsync; etcd
/// accepts it as a valid record without content.</item>
/// <item>An entry, then another kind of record, then an entry. etcd and kv-node write entries, then the
/// hard state, then sync, so the first entry was on disk before the second was written.</item>
/// </list>
/// Both hold even if there are unreadable records in between.</summary>
internal struct SyncEvidence
{
    private long _entriesEnd;
    private bool _hasLeftEntries;
    private bool _isAfterState;

    /// <summary>All data before this offset was on disk when the latest record was written.</summary>
    public long SyncedTo { get; private set; }

    /// <summary>Whether kv-node began the latest write. Only it puts a checksum record after each hard state.</summary>
    public bool IsFromKvNode { get; private set; }

    public void OnRecord(RecordType type, long offset, long end)
    {
        if (type == RecordType.Checksum)
            IsFromKvNode = offset > 0;
        else if (_isAfterState)
            IsFromKvNode = false;
        _isAfterState = type == RecordType.State;

        switch (type)
        {
            case RecordType.Checksum:
                SyncedTo = offset;
                break;
            case RecordType.Entry:
                if (_entriesEnd > 0 && _hasLeftEntries)
                    SyncedTo = _entriesEnd;
                _entriesEnd = end;
                _hasLeftEntries = false;
                break;
            default:
                _hasLeftEntries = true;
                break;
        }
    }
}
