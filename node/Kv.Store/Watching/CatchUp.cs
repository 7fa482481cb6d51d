namespace Kv.Store.Watching;

/// <summary>Replays history to watchers that are behind and whose streams have room. Each step picks a watcher
/// round-robin, reads a range of revisions from its position, and serves all watchers in that range. A thousand
/// watchers that reconnect at the same revision thus cost one read.</summary>
internal sealed class CatchUp(IHistory history, WatchLimits limits) : IHistorySink
{
    // A stream that is not read holds a step twice, as events and as a response, so steps are usually small. A few
    // large revisions are still read together, and a watcher that asked for fragments gets a full step, so that
    // responses and fragments end where etcd's do.
    private const int UsualBytesMax = 512 * 1024;
    private const int RevisionsMin = 4;

    // Previous values are not part of the bytes that a step reads, so the revisions are limited too.
    private const int ShortBytesMax = 32 * 1024;
    private const int ShortRevisionsMax = 16;

    private readonly WatcherIndex _index = new(history, limits);
    private readonly List<Watcher> _watchers = [];
    private long _turn;
    private long _current;

    public int Count => _watchers.Count;

    public void Add(Watcher watcher)
    {
        watcher.State = WatcherState.Behind;
        watcher.CatchUpIndex = _watchers.Count;
        _watchers.Add(watcher);
        _index.Add(watcher);
    }

    public void Remove(Watcher watcher)
    {
        Invariant.Require(_watchers[watcher.CatchUpIndex] == watcher);
        Watcher last = _watchers[^1];
        _watchers[watcher.CatchUpIndex] = last;
        last.CatchUpIndex = watcher.CatchUpIndex;
        _watchers.RemoveAt(_watchers.Count - 1);
        _index.Remove(watcher);
    }

    /// <summary>Moves the watchers whose next revision has been compacted to <paramref name="lost"/>.</summary>
    public void TakeLost(long compactRevision, List<Watcher> lost)
    {
        for (int index = _watchers.Count - 1; index >= 0; index--)
        {
            Watcher watcher = _watchers[index];
            if (watcher.Next >= compactRevision)
                continue;
            Remove(watcher);
            lost.Add(watcher);
        }
    }

    /// <summary>Reads and delivers one range of revisions, up to <paramref name="current"/>. Watchers that have caught
    /// up move to <paramref name="arrived"/>. Watchers whose streams are full are recorded in
    /// <paramref name="delivery"/>.</summary>
    /// <param name="isMemoryShort">Whether the budget for events is short. A stream with room takes a whole
    /// step, so steps must then be small.</param>
    public void Step(long current, Delivery delivery, List<Watcher> arrived, bool isMemoryShort = false)
    {
        Watcher picked = _watchers[(int)(_turn++ % _watchers.Count)];
        long from = picked.Next;
        Invariant.Require(from <= current);

        _current = current;
        long end = isMemoryShort
            ? history.ReadChanges(from, ShortRevisionsMax, ShortBytesMax, this)
            : Read(from, current, picked.Request.Fragment);
        Invariant.Require(end > from);
        end = Math.Min(end, current + 1);

        // If a compaction ran during the read, some changes may be missing, so discard them all.
        if (history.CompactRevision > from)
        {
            foreach (WatchGroup group in _index.TakeStaged())
                group.Staged.Clear();
            return;
        }

        delivery.DeliverTo(_index.TakeStaged(), from, through: end - 1);
        foreach (Watcher refused in delivery.Refused)
            Remove(refused);
        Advance(from, end, current, arrived);
    }

    bool IHistorySink.Wants(ReadOnlySpan<byte> key) => _index.Watches(key);

    void IHistorySink.Add(in Change change)
    {
        if (change.Revision.Main <= _current)
            _index.Stage(change);
    }

    private long Read(long from, long current, bool isFragmented)
    {
        int bytes = isFragmented ? limits.CatchUpBytesMax : Math.Min(UsualBytesMax, limits.CatchUpBytesMax);
        long end = history.ReadChanges(from, limits.CatchUpRevisionsMax, bytes, this);
        long missing = from + Math.Min(RevisionsMin, limits.CatchUpRevisionsMax) - end;
        return missing > 0 && end <= current && bytes < limits.CatchUpBytesMax
            ? history.ReadChanges(end, (int)missing, limits.CatchUpBytesMax - bytes, this)
            : end;
    }

    private void Advance(long from, long end, long current, List<Watcher> arrived)
    {
        for (int index = _watchers.Count - 1; index >= 0; index--)
        {
            Watcher watcher = _watchers[index];
            if (watcher.Next < from || watcher.Next >= end)
                continue;
            watcher.Next = end;
            if (end <= current)
                continue;
            Remove(watcher);
            arrived.Add(watcher);
        }
    }
}
