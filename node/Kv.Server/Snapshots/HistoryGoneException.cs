using Kv.Store;

namespace Kv.Server.Snapshots;

/// <summary>The members have given up the history that a snapshot was to be compared with.</summary>
internal sealed class HistoryGoneException(KeyValueHash history, IEnumerable<string> answers) : IOException(
    $"cannot verify the snapshot: no member returned a comparable hash for revision {history.Revision} (compacted at " +
    $"{history.CompactRevision}): {string.Join("; ", answers)}");
