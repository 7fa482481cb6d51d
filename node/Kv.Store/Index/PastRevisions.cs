namespace Kv.Store;

/// <summary>A key's revisions before its latest one, oldest first. This class holds the searches. The revisions are
/// stored by <see cref="ShortPast"/> in one array, or by <see cref="LongPast"/> in several, so that no change has to
/// copy more than a few hundred revisions while the index is locked.</summary>
internal abstract class PastRevisions
{
    public int Count { get; protected set; }

    /// <summary>The total length of the values.</summary>
    public long ValueBytes { get; protected set; }

    public abstract ref readonly PastEntry this[int index] { get; }

    /// <summary>Adds a revision that is newer than all others.</summary>
    public abstract void Append(in KeySlot slot);

    /// <summary>Adds a revision of any age. The list is unusable until <see cref="Sort"/>.</summary>
    public abstract void AddUnsorted(in KeySlot slot);

    public abstract void Sort();

    /// <summary>Drops at least one and at most <paramref name="countMax"/> of the oldest revisions.</summary>
    /// <param name="dropped">Receives the rows of the dropped revisions.</param>
    /// <returns>The number of revisions that were dropped or moved, which measures the cost of the call.</returns>
    public abstract int DropOldest(int countMax, List<RowSummary>? dropped);

    /// <summary>The state that the put at this index gave the key.</summary>
    public abstract KeyState StateOf(int index);

    /// <summary>The state as of <paramref name="atRevision"/>; false if the key did not exist then.</summary>
    public bool TryFind(long atRevision, out KeyState state)
    {
        int index = LastUpTo(atRevision);
        if (index < 0 || this[index].IsDelete)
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
        for (int index = LastUpTo(revision.Main - 1) + 1; index < Count; index++)
        {
            if (this[index].Row.Revision >= revision)
                return this[index].Row;
        }

        return null;
    }

    public void Collect(long upTo, Revision? except, RowSorter found)
    {
        for (int index = 0; index < Count && this[index].Main <= upTo; index++)
        {
            if (this[index].Row.Revision != except)
                found.Add(this[index].Summary);
        }
    }

    /// <summary>Whether the oldest revision is at or before <paramref name="main"/>.</summary>
    public bool BeginsBy(long main) => this[0].Main <= main;

    /// <summary>Whether the newest revision in this list is a tombstone at <paramref name="main"/>.</summary>
    public bool EndsWithDeletionAt(long main) => IsDeletionAt(Count - 1, main);

    /// <summary>Counts the oldest revisions that a compaction at <paramref name="revision"/> makes unreadable. The
    /// key's latest revision must be after the compaction.</summary>
    public int CountCompacted(long revision)
    {
        int lastVisible = LastUpTo(revision);
        if (lastVisible < 0)
            return 0;

        // A tombstone at the compaction revision itself stays, because watchers can still receive it. Older tombstones
        // are dropped.
        if (this[lastVisible].IsDelete && this[lastVisible].Main < revision)
            return lastVisible + 1;
        return lastVisible > 0 && IsDeletionAt(lastVisible - 1, revision) ? lastVisible - 1 : lastVisible;
    }

    private bool IsDeletionAt(int index, long main) => this[index].IsDelete && this[index].Main == main;

    private int LastUpTo(long main)
    {
        int low = 0;
        int high = Count - 1;
        while (low <= high)
        {
            int middle = (low + high) >>> 1;
            if (this[middle].Main <= main)
                low = middle + 1;
            else
                high = middle - 1;
        }

        return high;
    }
}
