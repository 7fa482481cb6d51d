namespace Kv.Store;

/// <summary>Up to <see cref="CountMax"/> consecutive revisions of a key, in one array. As in etcd, a generation lasts
/// from the key's creation to its deletion. Each revision stores its position in its generation, which gives the create
/// revision and version without a search:
/// <code>
/// put 3, put 4, delete 6, put 8, put 9:   positions 0 1 2 0 1
/// at 9: the generation began one entry earlier, at 8; the version is 2
/// </code>
/// The first generation may have begun before the first revision of the array, so the create revision and version of
/// that revision are stored separately.</summary>
internal sealed class ShortPast : PastRevisions
{
    public const int CountMax = 512;

    private const int FirstCapacity = 2;

    private PastEntry[] _entries = new PastEntry[FirstCapacity];
    private long _firstCreated;
    private long _firstVersion;

    public bool IsFull => Count == CountMax;

    public override ref readonly PastEntry this[int index] => ref _entries[index];

    public override void Append(in KeySlot slot) => Append(PastEntry.Of(slot), slot.Created, slot.Version);

    /// <summary>Adds a revision that is newer than all others. The list must not be full.</summary>
    public void Append(PastEntry entry, long created, long version)
    {
        if (Count == _entries.Length)
            Array.Resize(ref _entries, Math.Min(CountMax, Count + Math.Max(FirstCapacity, Count >> 1)));
        if (Count == 0)
            (_firstCreated, _firstVersion) = (created, version);

        entry.Place = PlaceAt(Count);
        _entries[Count++] = entry;
        ValueBytes += entry.ValueBytes;
    }

    public override void AddUnsorted(in KeySlot slot)
    {
        Append(slot);
        if (slot.Row.Revision >= _entries[0].Row.Revision)
            return;

        // The oldest revision stays in front, because only its create revision and version are stored.
        (_entries[0], _entries[Count - 1]) = (_entries[Count - 1], _entries[0]);
        (_firstCreated, _firstVersion) = (slot.Created, slot.Version);
    }

    public override void Sort()
    {
        _entries.AsSpan(0, Count).Sort(static (one, other) => one.Row.Revision.CompareTo(other.Row.Revision));
        for (int index = 0; index < Count; index++)
            _entries[index].Place = PlaceAt(index);
    }

    public override int DropOldest(int countMax, List<RowSummary>? dropped)
    {
        int countBefore = Count;
        int dropCount = Math.Min(countMax, Count);
        for (int index = 0; index < dropCount; index++)
        {
            ValueBytes -= _entries[index].ValueBytes;
            dropped?.Add(_entries[index].Summary);
        }

        // An empty list is about to be discarded, so it needs no new array.
        if (dropCount < Count)
            MoveToFront(dropCount);
        Count -= dropCount;
        return countBefore;
    }

    public override KeyState StateOf(int index)
    {
        ref readonly PastEntry entry = ref _entries[index];
        int start = index - entry.Place;
        long created = start == 0 ? _firstCreated : _entries[start].Main;
        long version = (start == 0 ? _firstVersion : 1) + entry.Place;
        return new KeyState(entry.Row, created, version);
    }

    // Makes the revision at this index the first one of the array.
    private void MoveToFront(int first)
    {
        KeyState state = StateOf(first);
        (_firstCreated, _firstVersion) = (state.Created, state.Version);
        int place = _entries[first].Place;
        for (int index = first; index < Count && _entries[index].Place == place + index - first; index++)
            _entries[index].Place -= place;

        int left = Count - first;
        bool isSparse = left < _entries.Length / 2;
        PastEntry[] target = isSparse ? new PastEntry[Math.Max(left, FirstCapacity)] : _entries;
        Array.Copy(_entries, first, target, 0, left);

        // Storing even the same reference makes the next collection scan this object, which takes 50 ms per million.
        if (isSparse)
            _entries = target;
    }

    private int PlaceAt(int index) => index == 0 || _entries[index - 1].IsDelete ? 0 : _entries[index - 1].Place + 1;
}
