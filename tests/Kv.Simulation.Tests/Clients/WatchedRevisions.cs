using Kv.Simulation.Tests.World;
using Kv.Testing.Linearizability;

namespace Kv.Simulation.Tests.Clients;

/// <summary>Records the events that watchers received for each revision, and checks that all members sent the same
/// events.</summary>
internal sealed class WatchedRevisions(History history)
{
    private readonly SortedDictionary<long, IReadOnlyList<ObservedChange>> _changes = [];
    private readonly HashSet<long> _compactedAt = [];

    /// <summary>All revisions that any watcher received, in order.</summary>
    public IEnumerable<(long Revision, IReadOnlyList<ObservedChange> Changes)> All =>
        _changes.Select(static pair => (pair.Key, pair.Value));

    /// <summary>Records a compaction request. The events of that revision may be incomplete afterwards, because its
    /// deletions are compacted, as in etcd.</summary>
    public void CompactAt(long revision) => _compactedAt.Add(revision);

    public bool IsCompactedAt(long revision) => _compactedAt.Contains(revision);

    public void Add(long revision, IReadOnlyList<ObservedChange> changes, TimeSpan now, string by)
    {
        if (_compactedAt.Contains(revision))
            return;
        if (_changes.TryAdd(revision, changes))
        {
            history.Observe(revision, changes, now.Ticks);
            return;
        }

        if (!_changes[revision].SequenceEqual(changes))
        {
            throw new SimulationFailedException(
                $"{by} was told of revision {revision}: {string.Join(", ", changes)}\n"
                + $"but another: {string.Join(", ", _changes[revision])}");
        }
    }
}
