namespace Kv.Files.Pages;

/// <summary>Decides when a freed page can be reused: when no pinned state references it. A page allocated in
/// transaction b and freed in f is referenced by states b to f-1. It is listed under the newest pinned one. When that
/// state loses its last pin, the page moves to the next older state that references it, or becomes free.
/// <code>
/// states    3    7    8         readers pin 3 and 7; 8 is current, 9 is being written
/// page allocated in 5, freed in 8:  waits for 7 only, because 3 is older than the page
/// page allocated in 2, freed in 8:  waits for 7, then for 3
/// </code>
/// An old reader thus holds only the pages that it can see, not all pages written since. Only the writer
/// uses this class; readers just pin and unpin states.</summary>
internal sealed class PagePool
{
    private readonly FreePages _free;
    private readonly PageAllocationTracker _births;
    private readonly List<CommittedState> _states;

    public PagePool(CommittedState first, FreePages free)
    {
        _free = free;
        _births = new PageAllocationTracker(first.Id);
        _states = [first];
    }

    public FreePages Free => _free;

    /// <summary>The states from oldest to current. Some may no longer be pinned.</summary>
    public IReadOnlyList<CommittedState> States => _states;

    /// <summary>Pages that wait for a state to be unpinned.</summary>
    public long WaitingCount { get; private set; }

    /// <summary>Counts the pages that the last commit has freed.</summary>
    public long CountLastFreed() => _states.Count > 1 ? _states[^2].PendingFree.Sum(run => (long)run.Count) : 0;

    public bool TryTake(int count, ulong limit, ulong transaction, out PageId start)
    {
        if (!_free.TryTake(count, limit, out start))
            return false;
        _births.Set(start, transaction);
        return true;
    }

    public void RecordAllocation(PageId start, ulong transaction) => _births.Set(start, transaction);

    public FreedRun ToFreedRun(PageId start, int count) => new(start, count, _births.Get(start));

    /// <summary>Adds the state of a commit that freed the pages in <paramref name="freed"/>. The commit overwrote the
    /// meta page from two commits ago, so the writer unpins that state.</summary>
    public void Publish(CommittedState next, IReadOnlyList<FreedRun> freed)
    {
        _states[^1].PendingFree.AddRange(freed);
        for (int index = 0; index < freed.Count; index++)
            WaitingCount += freed[index].Count;
        _states.Add(next);
        if (_states.Count > 2)
            _states[^3].Unpin();
    }

    /// <summary>Frees the pages that only unpinned states reference. It goes from newest to oldest, so one pass can
    /// move a page through several states.</summary>
    public void Reclaim()
    {
        long freeBefore = _free.Count;
        for (int index = _states.Count - 2; index >= 0; index--)
        {
            var state = _states[index];
            if (state.Pins > 0)
                continue;

            var older = index > 0 ? _states[index - 1] : null;
            foreach (var run in state.PendingFree)
            {
                if (older is not null && run.AllocatedIn <= older.Id)
                    older.PendingFree.Add(run);
                else
                    Release(state, run);
            }

            _states.RemoveAt(index);
        }

        WaitingCount -= _free.Count - freeBefore;
    }

    /// <summary>Releases the writer's pins. After that, only readers keep the file mapped.</summary>
    public void UnpinAll()
    {
        for (int index = Math.Max(0, _states.Count - 2); index < _states.Count; index++)
            _states[index].Unpin();
        _states.Clear();
    }

    // A lost write can leave a branch that leads to free pages with the same rows, which the checksum does not show.
    private void Release(CommittedState state, FreedRun run)
    {
        for (ulong page = run.Start.Value; page < run.Start.Value + (ulong)run.Count; page++)
        {
            if (_free.Contains(new PageId(page)))
                state.ThrowCorrupt(new PageId(page), "the page was in use, but listed as free");
        }

        _free.Add(run.Start, run.Count);
    }
}
