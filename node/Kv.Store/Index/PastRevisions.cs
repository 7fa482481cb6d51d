using System.Runtime.InteropServices;

namespace Kv.Store;

/// <summary>A key's revisions before its latest one, oldest first. As in etcd, a generation lasts from the key's
/// creation to its deletion. Each revision stores its position in its generation, which gives the create revision and
/// version without a search:
/// <code>
/// put 3, put 4, delete 6, put 8, put 9:   positions 0 1 2 0 1
/// at 9: the generation began one entry earlier, at 8; the version is 2
/// </code>
/// Compaction can drop the start of the first generation, so its create revision and version are stored
/// separately.</summary>
internal sealed class PastRevisions
{
    private const int FirstCapacity = 2;

    private Entry[] _entries = new Entry[FirstCapacity];
    private int _count;
    private long _firstCreated;
    private long _firstVersion;

    public int Count => _count;

    /// <summary>The total length of the values.</summary>
    public long ValueBytes { get; private set; }

    public void Append(in KeySlot slot)
    {
        if (_count == _entries.Length)
            Array.Resize(ref _entries, _count + Math.Max(FirstCapacity, _count >> 1));

        int place = PlaceAt(_count);
        if (_count == 0)
        {
            _firstCreated = slot.Created;
            _firstVersion = slot.Version;
        }

        int valueBytes = slot.IsLive ? slot.ValueBytes : 0;
        _entries[_count++] = new Entry(slot.Row, place, !slot.IsLive, valueBytes);
        ValueBytes += valueBytes;
    }

    /// <summary>Adds a revision of any age. The list is unusable until <see cref="Sort"/>.</summary>
    public void AddUnsorted(in KeySlot slot)
    {
        Append(slot);
        if (slot.Row.Revision >= _entries[0].Row.Revision)
            return;

        // The oldest stays in front, because only its create revision and version are stored.
        (_entries[0], _entries[_count - 1]) = (_entries[_count - 1], _entries[0]);
        (_firstCreated, _firstVersion) = (slot.Created, slot.Version);
    }

    public void Sort()
    {
        _entries.AsSpan(0, _count).Sort(static (one, other) => one.Row.Revision.CompareTo(other.Row.Revision));
        for (int index = 0; index < _count; index++)
            _entries[index].Place = PlaceAt(index);
    }

    /// <summary>The state as of <paramref name="atRevision"/>; false if the key did not exist then.</summary>
    public bool TryFind(long atRevision, out KeyState state)
    {
        int index = LastUpTo(atRevision);
        if (index < 0 || _entries[index].IsDelete)
        {
            state = default;
            return false;
        }

        state = StateOf(index);
        return true;
    }

    /// <summary>The first row at or after a revision.</summary>
    public RowId? FirstFrom(Revision revision)
    {
        for (int index = LastUpTo(revision.Main - 1) + 1; index < _count; index++)
        {
            if (_entries[index].Row.Revision >= revision)
                return _entries[index].Row;
        }

        return null;
    }

    public void Collect(long upTo, Revision? except, RowSorter found)
    {
        for (int index = 0; index < _count && _entries[index].Main <= upTo; index++)
        {
            if (_entries[index].Row.Revision != except)
                found.Add(_entries[index].Summary);
        }
    }

    /// <summary>Whether the oldest revision is at or before <paramref name="main"/>.</summary>
    public bool BeginsBy(long main) => _entries[0].Main <= main;

    /// <summary>Whether the newest revision in this list is a tombstone at <paramref name="main"/>.</summary>
    public bool EndsWithDeletionAt(long main) => _entries[_count - 1].IsDelete && _entries[_count - 1].Main == main;

    /// <summary>Drops the revisions that a compaction at <paramref name="revision"/> makes unreadable. The key's latest
    /// revision must be after it.</summary>
    public void Compact(long revision, RowSorter? noted)
    {
        int keep = LastUpTo(revision);
        if (keep < 0)
            return;

        // Keep a tombstone at the compaction revision itself, because watchers can still receive it. Drop older
        // tombstones.
        if (_entries[keep].IsDelete && _entries[keep].Main < revision)
            keep++;
        else if (keep > 0 && _entries[keep - 1].IsDelete && _entries[keep - 1].Main == revision)
            keep--;
        DropFirst(keep, noted);
    }

    public void DropFirst(int dropped, RowSorter? noted)
    {
        if (dropped == 0)
            return;

        for (int index = 0; index < dropped; index++)
        {
            ValueBytes -= _entries[index].ValueBytes;
            noted?.Add(_entries[index].Summary);
        }

        int left = _count - dropped;
        if (left > 0)
        {
            KeyState first = StateOf(dropped);
            int place = _entries[dropped].Place;
            _firstCreated = first.Created;
            _firstVersion = first.Version;
            for (int index = dropped; index < _count && _entries[index].Place == place + index - dropped; index++)
                _entries[index].Place -= place;
        }

        // An empty list is about to be discarded. A new array would survive until the next full garbage collection.
        bool isSparse = left > 0 && left < _entries.Length / 2;
        Entry[] target = isSparse ? new Entry[Math.Max(left, FirstCapacity)] : _entries;
        Array.Copy(_entries, dropped, target, 0, left);

        // Storing even the same reference makes the next collection scan this object, which takes 50 ms per million.
        if (isSparse)
            _entries = target;
        _count = left;
    }

    private int PlaceAt(int index) => index == 0 || _entries[index - 1].IsDelete ? 0 : _entries[index - 1].Place + 1;

    private KeyState StateOf(int index)
    {
        ref readonly Entry entry = ref _entries[index];
        int start = index - entry.Place;
        long created = start == 0 ? _firstCreated : _entries[start].Main;
        long version = (start == 0 ? _firstVersion : 1) + entry.Place;
        return new KeyState(entry.Row, created, version);
    }

    private int LastUpTo(long main)
    {
        int low = 0;
        int high = _count - 1;
        while (low <= high)
        {
            int middle = (low + high) >>> 1;
            if (_entries[middle].Main <= main)
                low = middle + 1;
            else
                high = middle - 1;
        }

        return high;
    }

    // Packed into 24 bytes. A negative position marks a tombstone.
    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    private struct Entry(RowId row, int place, bool isDelete, int valueBytes)
    {
        public readonly long Main = row.Main;
        public readonly int Sub = row.Sub;
        public readonly uint Checksum = row.Checksum;
        public readonly int ValueBytes = valueBytes;
        private int _place = isDelete ? ~place : place;

        public readonly RowId Row => new(Main, Sub, Checksum);

        public readonly RowSummary Summary => new(Row, IsDelete);

        public readonly bool IsDelete => _place < 0;

        public int Place
        {
            readonly get => _place < 0 ? ~_place : _place;
            set => _place = _place < 0 ? ~value : value;
        }
    }
}
