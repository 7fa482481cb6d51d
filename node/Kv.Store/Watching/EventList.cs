namespace Kv.Store.Watching;

/// <summary>A list of events that can swap its array with another list, so that a busy watcher does not allocate.
/// </summary>
internal sealed class EventList
{
    // An array that a burst has grown beyond this size is not reused.
    private const int KeptMax = 256;

    private PendingEvent[] _events = [];

    public int Count { get; private set; }

    /// <summary>The memory charged for the events, in bytes.</summary>
    public long Cost { get; private set; }

    public ReadOnlySpan<PendingEvent> Events => _events.AsSpan(0, Count);

    public void Add(PendingEvent added)
    {
        if (Count == _events.Length)
            Grow(Count + 1);
        _events[Count++] = added;
        Cost += added.Cost;
    }

    public void Add(ReadOnlySpan<PendingEvent> added, long cost)
    {
        if (Count + added.Length > _events.Length)
            Grow(Count + added.Length);
        added.CopyTo(_events.AsSpan(Count));
        Count += added.Length;
        Cost += cost;
    }

    /// <summary>Keeps only the first events, which together cost <paramref name="cost"/>.</summary>
    public void Truncate(int count, long cost)
    {
        _events.AsSpan(count, Count - count).Clear();
        (Count, Cost) = (count, cost);
    }

    public void Clear()
    {
        if (_events.Length > KeptMax)
            _events = [];
        else
            _events.AsSpan(0, Count).Clear();
        Count = 0;
        Cost = 0;
    }

    /// <summary>Moves the events to <paramref name="other"/>, which must be empty, by swapping arrays.</summary>
    /// <param name="keptMax">This list does not take an array that is larger.</param>
    public void MoveTo(EventList other, int keptMax)
    {
        Invariant.Require(other.Count == 0);
        (_events, other._events) = (other._events.Length <= keptMax ? other._events : [], _events);
        (other.Count, other.Cost) = (Count, Cost);
        (Count, Cost) = (0, 0);
    }

    private void Grow(int needed) => Array.Resize(ref _events, Math.Max(needed, Math.Max(4, _events.Length * 2)));
}
