using System.Runtime.InteropServices;

namespace Kv.Store.Watching;

/// <summary>Finds the watchers of a key, using a hash table for single keys and an interval tree for ranges. Matching
/// events are staged in the watchers' groups until <see cref="TakeStaged"/>.</summary>
internal sealed class WatcherIndex(IHistory history, WatchLimits limits)
{
    private const int SmallRevisionBytes = 1024;

    private readonly Dictionary<byte[], WatchedRange> _single = [with(KeyEquality.Instance)];
    private readonly RangeTree _ranges = new();
    private readonly List<WatchedRange> _found = [];
    private List<WatchGroup> _staged = [];
    private List<WatchGroup> _spare = [];

    // Unlike StagedCost, this counts an event that several groups share only once.
    private long _stagedBytes;

    public bool IsEmpty => _single.Count == 0 && _ranges.Count == 0;

    /// <summary>The size of the events staged since the last <see cref="TakeStaged"/>, counted once per group.
    /// </summary>
    public long StagedCost { get; private set; }

    public void Add(Watcher watcher)
    {
        WatchRange range = watcher.Request.Range;
        if (range.IsSingleKey)
        {
            ref WatchedRange? watched = ref CollectionsMarshal.GetValueRefOrAddDefault(_single, range.Key, out _);
            watched ??= new WatchedRange(range);
            watched.Add(watcher);
        }
        else
        {
            _ranges.GetOrAdd(range).Add(watcher);
        }
    }

    /// <summary>Removes a watcher. No events may be staged, because its group may be removed too.</summary>
    public void Remove(Watcher watcher)
    {
        Invariant.Require(_staged.Count == 0);
        WatchRange range = watcher.Request.Range;
        WatchedRange? watched = range.IsSingleKey ? _single.GetValueOrDefault(range.Key) : _ranges.Get(range);
        Invariant.Require(watched is not null);
        watched.Remove(watcher);
        if (!watched.IsEmpty)
            return;

        if (range.IsSingleKey)
            _single.Remove(range.Key);
        else
            _ranges.Remove(watched);
    }

    public bool Watches(ReadOnlySpan<byte> key) =>
        _single.GetAlternateLookup<ReadOnlySpan<byte>>().ContainsKey(key) || _ranges.Touches(key);

    /// <summary>Stages a change for the groups that watch its key. It is encoded at most twice: with and without
    /// prev_kv.</summary>
    public void Stage(in Change change)
    {
        ReadOnlySpan<byte> key = change.Key.Span;
        _found.Clear();
        if (_single.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out WatchedRange? single))
            _found.Add(single);
        _ranges.Find(key, _found);

        byte[]? plain = null;
        byte[]? withPrevious = null;
        foreach (WatchedRange range in _found)
        {
            foreach (WatchGroup group in range.Groups)
            {
                if (!group.Wants(change.IsDelete) || group.Streams(change.Revision.Main))
                    continue;
                byte[] bytes = group.WithPrevious
                    ? withPrevious ??= EventCodec.EncodeWithPrevious(change, history)
                    : plain ??= EventCodec.Encode(change, []);
                Stage(group, new PendingEvent(bytes, change.Revision.Main));
            }
        }

        _stagedBytes += (plain?.Length ?? 0) + (withPrevious?.Length ?? 0);
    }

    /// <summary>Returns the groups that have staged events. The caller must clear those events.</summary>
    public List<WatchGroup> TakeStaged()
    {
        (_staged, _spare) = (_spare, _staged);
        _staged.Clear();
        (StagedCost, _stagedBytes) = (0, 0);
        return _spare;
    }

    private void Stage(WatchGroup group, PendingEvent staged)
    {
        if (group.Staged.Count == 0)
            _staged.Add(group);
        long costMax = _stagedBytes > limits.StagedBytesMax ? SmallRevisionBytes : limits.RevisionBytesMax;
        group.Stage(staged, limits.RevisionEventsMax, costMax);
        _stagedBytes += WatchLimits.EventOverheadBytes;
        StagedCost += staged.Cost;
    }
}
