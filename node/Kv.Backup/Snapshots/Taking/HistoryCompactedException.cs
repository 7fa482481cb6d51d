using Kv.Store;

namespace Kv.Backup;

/// <summary>A snapshot cannot be verified, because the members have compacted the history needed for the comparison.
/// </summary>
internal sealed class HistoryCompactedException(KeyValueHash history, IEnumerable<string> answers) : IOException(
    $"cannot verify the snapshot: no member returned a comparable hash for revision {history.Revision} (compacted at " +
    $"{history.CompactRevision}): {string.Join("; ", answers)}");
