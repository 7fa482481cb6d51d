using System.Runtime.InteropServices;

namespace Kv.Store.Watching;

/// <summary>Watchers with the same range, filters and prev_kv setting. They receive identical bytes, so each event is
/// matched and staged once for the group.</summary>
internal sealed class WatchGroup(WatchFilters filters, bool withPrevious)
{
    private readonly List<Watcher> _members = [];

    // The number and cost of the staged events before the last revision.
    private int _countBefore;
    private long _costBefore;

    public WatchFilters Filters { get; } = filters;

    public bool WithPrevious { get; } = withPrevious;

    /// <summary>Matching events that have not been delivered to the watchers' streams yet.</summary>
    public EventList Staged { get; } = new();

    /// <summary>The group's watchers. The span is valid until a watcher is added or removed.</summary>
    public ReadOnlySpan<Watcher> Members => CollectionsMarshal.AsSpan(_members);

    public bool Wants(bool isDelete) => (Filters & (isDelete ? WatchFilters.NoDelete : WatchFilters.NoPut)) == 0;

    /// <summary>Whether the events of this revision have already been replaced by a placeholder.</summary>
    public bool Streams(long revision) => Staged.Events is [.., { IsStreamed: true } last] && last.Revision == revision;

    /// <summary>Stages an event. If its revision then exceeds a limit, a placeholder replaces the revision's events.
    /// </summary>
    public void Stage(PendingEvent added, int eventsMax, long costMax)
    {
        if (Staged.Count == 0 || Staged.Events[^1].Revision != added.Revision)
            (_countBefore, _costBefore) = (Staged.Count, Staged.Cost);
        Staged.Add(added);
        if (Staged.Count - _countBefore <= eventsMax && Staged.Cost - _costBefore <= costMax)
            return;
        Staged.Truncate(_countBefore, _costBefore);
        Staged.Add(new PendingEvent([], added.Revision));
    }

    public void Add(Watcher watcher)
    {
        Invariant.Require(watcher.Group is null);
        watcher.Group = this;
        watcher.GroupIndex = _members.Count;
        _members.Add(watcher);
    }

    public void Remove(Watcher watcher)
    {
        Invariant.Require(_members[watcher.GroupIndex] == watcher);
        Watcher last = _members[^1];
        _members[watcher.GroupIndex] = last;
        last.GroupIndex = watcher.GroupIndex;
        _members.RemoveAt(_members.Count - 1);
        watcher.Group = null;
    }
}
