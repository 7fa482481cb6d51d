namespace Kv.Backup;

/// <summary>The store has answered that there is no snapshot at a location.</summary>
public sealed class MissingSnapshotException(string location, string finding = "no such object")
    : FileNotFoundException($"{location}: {finding}", location);
