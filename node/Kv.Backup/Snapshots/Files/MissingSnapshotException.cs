namespace Kv.Backup;

/// <summary>The store has answered that there is no snapshot at a location.</summary>
public sealed class MissingSnapshotException(string location)
    : FileNotFoundException($"{location}: no such object", location);
