using System.Runtime.CompilerServices;

namespace Kv.Store;

/// <summary>Maps keys to their revisions. It is a B+tree whose leaves hold prefix-compressed keys and each key's latest
/// revision. Most keys have no older revisions, so those are kept in a separate table. The overhead is about 64 bytes
/// per key.
/// <para>Not thread-safe: the store's index lock guards it. Scans run in short steps (<see cref="IndexScan"/>), so that
/// the lock is never held for long.</para></summary>
internal sealed class KeyIndex
{
    private const int DepthMax = 16;

    private readonly PastTable _past = new();
    private readonly IndexBranch[] _path = new IndexBranch[DepthMax];
    private readonly int[] _turns = new int[DepthMax];
    private IndexNode _root = new IndexLeaf();
    private int _depth;

    /// <summary>Keys that exist now.</summary>
    public long LiveCount => _root.Live;

    private IndexUsage Usage => new(_past);

    /// <param name="end">Exclusive. Empty for no end.</param>
    public KeyUsage Measure(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end) => Usage.Of(_root, start, end);

    /// <inheritdoc cref="IndexUsage.KeyAt"/>
    public byte[]? KeyAt(long offset) => Usage.KeyAt(_root, offset);

    public bool TryGet(ReadOnlySpan<byte> key, long atRevision, out KeyState state)
    {
        IndexLeaf leaf = LeafOf(key);
        if (leaf.Keys.Find(key, out int position))
            return IsVisible(leaf.Slots[position], atRevision, out state);

        state = default;
        return false;
    }

    /// <summary>The state of a key as of a revision; false if it did not exist then.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool IsVisible(in KeySlot slot, long atRevision, out KeyState state)
    {
        if (slot.Main > atRevision)
            return WasVisible(slot, atRevision, out state);

        state = slot.State;
        return slot.IsLive;
    }

    /// <summary>The number of a key's revisions in the table of older revisions.</summary>
    public int CountPast(ReadOnlySpan<byte> key)
    {
        IndexLeaf leaf = LeafOf(key);
        return leaf.Keys.Find(key, out int position) ? PastOf(leaf.Slots[position])?.Count ?? 0 : 0;
    }

    /// <summary>A key's revisions in the table of older revisions; null if it has none there.</summary>
    public PastRevisions? PastOf(in KeySlot slot) => slot.Past == KeySlot.NoPast ? null : _past[slot.Past];

    /// <summary>Finds this revision of the key, as a put or a tombstone.</summary>
    public RowId? FindRow(ReadOnlySpan<byte> key, Revision revision)
    {
        IndexLeaf leaf = LeafOf(key);
        RowId? row = leaf.Keys.Find(key, out int position) ? FirstFrom(leaf.Slots[position], revision) : null;
        return row?.Revision == revision ? row : null;
    }

    /// <summary>The first row of a key at or after a revision.</summary>
    public RowId? FirstFrom(in KeySlot slot, Revision revision)
    {
        if (slot.Row.Revision <= revision)
            return slot.Row.Revision == revision ? slot.Row : null;
        if (slot.Past != KeySlot.NoPast && _past[slot.Past].FirstFrom(revision) is { } past)
            return past;
        return slot.HoldsPut && slot.HeldPut.Row.Revision >= revision ? slot.HeldPut.Row : slot.Row;
    }

    /// <summary>The state that a put at a new revision gives the key.</summary>
    public KeyState StateAfterPut(ReadOnlySpan<byte> key, Revision revision) =>
        TryGet(key, revision.Main, out KeyState before)
            ? new KeyState(revision, before.Created, before.Version + 1)
            : new KeyState(revision, revision.Main, version: 1);

    /// <summary>Records the deletion of a live key in the leaf that <see cref="MoveNext"/> has just returned.
    /// </summary>
    public void DeleteAt(IndexLeaf leaf, int position, RowId tombstone)
    {
        ref KeySlot slot = ref leaf.Slots[position];
        Invariant.Require(slot.IsLive);
        Replace(leaf, ref slot, leaf.Keys.LengthOf(position), KeySlot.OfDeletion(tombstone));
    }

    /// <summary>Adds a row. A key's rows must be added in revision order.</summary>
    public void Put(ReadOnlySpan<byte> key, KeyState state, int valueBytes = 0, long lease = 0) =>
        Set(key, KeySlot.OfPut(state, valueBytes, lease));

    /// <inheritdoc cref="Put"/>
    public void Delete(ReadOnlySpan<byte> key, RowId tombstone) => Set(key, KeySlot.OfDeletion(tombstone));

    /// <summary>Adds a row in any order. The index is unusable until <see cref="FinishLoading"/>.</summary>
    public void Load(ReadOnlySpan<byte> key, in KeySlot row) => Set(key, row, mayBeOlder: true);

    /// <summary>Rows that arrive out of order leave up to a quarter of the index unused. A frugal index gives that
    /// memory back, at the price of slower inserts.</summary>
    public void SetFrugal(bool isFrugal)
    {
        var scan = new IndexScan(KeyRange.All);
        while (MoveNext(ref scan, out IndexLeaf leaf, out _, out _))
            leaf.SetFrugal(isFrugal);
        scan.Dispose();
    }

    public void FinishLoading() => _past.SortAll();

    /// <summary>Returns the scan's next leaf and the slots of it that are in range.</summary>
    public bool MoveNext(ref IndexScan scan, out IndexLeaf leaf, out int from, out int to)
    {
        if (scan.IsDone)
        {
            leaf = null!;
            from = to = 0;
            return false;
        }

        leaf = Descend(scan.Next);
        (from, to) = scan.Within(leaf);
        PassLeaf(ref scan);
        return true;
    }

    /// <summary>Continues counting the keys that existed at a revision, visiting about <paramref name="budget"/> slots.
    /// Subtrees unchanged since that revision are counted from their summaries.</summary>
    public long Count(ref IndexScan scan, long atRevision, ref int budget)
    {
        long counted = 0;
        while (budget > 0 && !scan.IsDone)
        {
            budget--;
            if (TryCountSubtrees(ref scan, atRevision, ref counted))
                continue;

            MoveNext(ref scan, out IndexLeaf leaf, out int from, out int to);
            if (from == 0 && to == leaf.Count && leaf.NewestMain <= atRevision)
            {
                counted += leaf.Live;
                continue;
            }

            budget -= to - from;
            foreach (ref readonly KeySlot slot in leaf.Slots[from..to])
                counted += IsVisible(slot, atRevision, out _) ? 1 : 0;
        }

        return counted;
    }

    /// <summary>Counts the live keys of the scan's next leaf, and adds up their lengths.</summary>
    public int CountLeaf(ref IndexScan scan, out int keyBytes)
    {
        (int count, int bytes) = (0, 0);
        MoveNext(ref scan, out IndexLeaf leaf, out int from, out int to);
        for (int position = from; position < to; position++)
        {
            if (leaf.Slots[position].IsLive)
                (count, bytes) = (count + 1, bytes + leaf.Keys.LengthOf(position));
        }

        keyBytes = bytes;
        return count;
    }

    /// <summary>Continues compacting at <paramref name="revision"/>. For each key it keeps the latest revision at or
    /// before that one, unless that is an earlier tombstone, and drops all older ones.</summary>
    /// <param name="budget">About how many keys and old revisions this call may touch. If the budget runs out within a
    /// leaf, or even within one key, the scan stays at that leaf, and the next call continues there.</param>
    /// <param name="dropped">Receives the rows of the dropped revisions.</param>
    /// <returns>Whether the leaves that this call has finished keep any revision up to the compaction's.</returns>
    public bool Compact(ref IndexScan scan, long revision, ref int budget, List<RowSummary>? dropped = null)
    {
        bool isAnyKept = false;
        while (budget > 0 && !scan.IsDone)
        {
            IndexLeaf leaf = Descend(scan.Next);
            if (leaf.PastCount > 0 && !TryCompactLeaf(leaf, revision, ref budget, dropped))
                break;

            budget--;
            MoveNext(ref scan, out _, out _, out _);
            isAnyKept = isAnyKept || IsAnyUpTo(leaf, revision);
            if (leaf.Count < IndexLeaf.KeysMin && _depth > 0)
                Shrink(leaf);
        }

        return isAnyKept;
    }

    /// <summary>Collects a key's rows up to <paramref name="upTo"/> that a read at <paramref name="shownAt"/> does not
    /// return.</summary>
    public void CollectHidden(in KeySlot slot, long upTo, long shownAt, RowSorter hidden)
    {
        Revision? shown = IsVisible(slot, shownAt, out KeyState state) ? state.Modified : null;
        if (slot.Past != KeySlot.NoPast)
            _past[slot.Past].Collect(upTo, except: shown, hidden);
        if (slot.HoldsPut && slot.HeldPut.Main <= upTo && slot.HeldPut.Row.Revision != shown)
            hidden.Add(slot.HeldPut.Summary);
        if (!slot.IsLive && slot.Main <= upTo)
            hidden.Add(slot.Summary);
    }

    /// <summary>The memory used by keys and slots, excluding the table of older revisions.</summary>
    public long MeasureBytes() => MeasureBytes(_root);

    private static long MeasureBytes(IndexNode node)
    {
        if (node is IndexLeaf leaf)
            return leaf.AllocatedBytes;

        long bytes = node.Keys.AllocatedBytes;
        foreach (IndexNode child in ((IndexBranch)node).Children)
            bytes += MeasureBytes(child) + IntPtr.Size;
        return bytes;
    }

    private bool WasVisible(in KeySlot slot, long atRevision, out KeyState state)
    {
        state = slot.HoldsPut ? slot.HeldPut.State : default;
        if (slot.HoldsPut && state.Modified.Main <= atRevision)
            return true;
        return slot.Past != KeySlot.NoPast && _past[slot.Past].TryFind(atRevision, out state);
    }

    private bool IsAnyUpTo(IndexLeaf leaf, long revision)
    {
        foreach (ref readonly KeySlot slot in leaf.Slots)
        {
            long main = slot.HoldsPut ? slot.HeldPut.Main : slot.Main;
            if (main <= revision || (slot.Past != KeySlot.NoPast && _past[slot.Past].BeginsBy(revision)))
                return true;
        }

        return false;
    }

    private IndexLeaf LeafOf(ReadOnlySpan<byte> key)
    {
        IndexNode node = _root;
        while (node is IndexBranch branch)
            node = branch.Children[branch.IndexOf(key)];
        return (IndexLeaf)node;
    }

    // Like LeafOf, but records the path in _path for a subsequent change.
    private IndexLeaf Descend(ReadOnlySpan<byte> key)
    {
        IndexNode node = _root;
        _depth = 0;
        while (node is IndexBranch branch)
        {
            int turn = branch.IndexOf(key);
            _path[_depth] = branch;
            _turns[_depth++] = turn;
            node = branch.Children[turn];
        }

        return (IndexLeaf)node;
    }

    private void Set(ReadOnlySpan<byte> key, in KeySlot slot, bool mayBeOlder = false)
    {
        IndexLeaf leaf = Descend(key);
        if (leaf.Keys.Find(key, out int position))
        {
            ref KeySlot latest = ref leaf.Slots[position];
            if (mayBeOlder && slot.Row.Revision <= latest.Row.Revision)
                AddOlder(leaf, ref latest, key.Length, slot);
            else
                Replace(leaf, ref latest, key.Length, slot);
            return;
        }

        leaf.Insert(position, key, slot);
        leaf.PastCount += slot.HasPast ? 1 : 0;
        Summarize(leaf, slot.Main, UsageOfNew(slot, key.Length));
        if (leaf.IsOverfull)
            Split(leaf);
    }

    private static KeyUsage UsageOfNew(in KeySlot slot, int keyBytes) =>
        slot.IsLive ? new(Keys: 1, keyBytes + slot.ValueBytes, 0, 0) : new(0, 0, OldRevisions: 1, keyBytes);

    private void Replace(IndexLeaf leaf, ref KeySlot slot, int keyBytes, in KeySlot next)
    {
        Invariant.Require(next.Main > slot.Main || (next.Main == slot.Main && next.Sub > slot.Sub));
        KeyUsage change = UsageOfNew(next, keyBytes);
        if (slot.IsLive)
            change = change.Plus(new(Keys: -1, -keyBytes - slot.ValueBytes, 1, keyBytes + slot.ValueBytes));
        leaf.PastCount += slot.HasPast ? 0 : 1;
        if (next.IsLive || !slot.TryDelete(next.Row))
        {
            int past = slot.Past == KeySlot.NoPast ? _past.Add() : slot.Past;
            if (slot.HoldsPut)
                _past.WithRoom(past).Append(slot.HeldPut);
            _past.WithRoom(past).Append(slot);
            slot = next;
            slot.Past = past;
        }

        Summarize(leaf, slot.Main, change);
    }

    private void AddOlder(IndexLeaf leaf, ref KeySlot latest, int keyBytes, KeySlot older)
    {
        leaf.PastCount += latest.HasPast ? 0 : 1;
        Summarize(leaf, main: 0, new(0, 0, OldRevisions: 1, keyBytes + older.ValueBytes));
        bool isLoneTombstone = !latest.IsLive && !latest.HoldsPut && latest.Past == KeySlot.NoPast;
        if (isLoneTombstone && older.TryDelete(latest.Row))
        {
            latest = older;
            return;
        }

        if (latest.Past == KeySlot.NoPast)
            latest.Past = _past.Add();
        _past.WithRoom(latest.Past).AddUnsorted(older);

        // A tombstone may hold only the row directly before it.
        if (latest.HoldsPut && latest.HeldPut.Row.Revision < older.Row.Revision)
        {
            _past.WithRoom(latest.Past).AddUnsorted(latest.HeldPut);
            latest.DropHeldPut();
        }
    }

    private void Summarize(IndexLeaf leaf, long main, in KeyUsage change)
    {
        leaf.NewestMain = Math.Max(leaf.NewestMain, main);
        leaf.Usage = leaf.Usage.Plus(change);
        for (int level = 0; level < _depth; level++)
        {
            _path[level].NewestMain = Math.Max(_path[level].NewestMain, main);
            _path[level].Usage = _path[level].Usage.Plus(change);
        }
    }

    private void Split(IndexLeaf leaf)
    {
        IndexNode left = leaf;
        IndexNode right = leaf.Split(Usage, out byte[] separator);
        for (int level = _depth - 1; level >= 0; level--)
        {
            IndexBranch branch = _path[level];
            branch.Insert(_turns[level], separator, right);
            if (!branch.IsOverfull)
                return;

            left = branch;
            right = branch.Split(out separator);
        }

        Invariant.Require(_depth < DepthMax);
        _root = new IndexBranch(left, separator, right);
    }

    // The next leaf starts at the nearest separator to the right of the current path.
    private void PassLeaf(ref IndexScan scan)
    {
        for (int level = _depth - 1; level >= 0; level--)
        {
            if (_turns[level] < _path[level].Keys.Count)
            {
                scan.PassUpTo(_path[level].Keys, _turns[level]);
                return;
            }
        }

        scan.PassUpTo(_root.Keys, -1);
    }

    // Descends the tree looking for whole subtrees that start at the scan position and end within the range.
    private bool TryCountSubtrees(ref IndexScan scan, long atRevision, ref long counted)
    {
        IndexNode node = _root;
        bool beginsHere = scan.Next.IsEmpty;
        while (node is IndexBranch branch)
        {
            bool isFound = branch.Keys.Find(scan.Next, out int position);
            int first = isFound ? position + 1 : position;
            beginsHere = isFound || (beginsHere && first == 0);
            int turn = first;
            while (beginsHere && turn < branch.Keys.Count && branch.Children[turn].NewestMain <= atRevision &&
                scan.Reaches(branch.Keys, turn))
            {
                counted += branch.Children[turn++].Live;
            }

            if (turn > first)
            {
                scan.PassUpTo(branch.Keys, turn - 1);
                return true;
            }

            node = branch.Children[turn];
        }

        return false;
    }

    // The leaf must be the one at the end of _path, because the summaries along that path change with it.
    private bool TryCompactLeaf(IndexLeaf leaf, long revision, ref int budget, List<RowSummary>? dropped)
    {
        bool isFinished = new LeafCompaction(leaf, _past, revision, dropped).TryFinish(ref budget);
        Summarize(leaf, main: 0, Usage.Of(leaf, 0, leaf.Count).Minus(leaf.Usage));
        return isFinished;
    }

    // Removes an empty leaf, or merges a sparse one with a sibling.
    private void Shrink(IndexLeaf leaf)
    {
        IndexBranch parent = _path[_depth - 1];
        int turn = _turns[_depth - 1];
        if (leaf.Count == 0)
        {
            RemoveChild(_depth - 1);
            return;
        }

        if (turn + 1 < parent.Children.Length && leaf.CanAbsorb((IndexLeaf)parent.Children[turn + 1]))
        {
            leaf.Absorb((IndexLeaf)parent.Children[turn + 1]);
            _turns[_depth - 1] = turn + 1;
            RemoveChild(_depth - 1);
        }
        else if (turn > 0 && ((IndexLeaf)parent.Children[turn - 1]).CanAbsorb(leaf))
        {
            ((IndexLeaf)parent.Children[turn - 1]).Absorb(leaf);
            RemoveChild(_depth - 1);
        }
    }

    private void RemoveChild(int level)
    {
        _path[level].RemoveAt(_turns[level]);
        if (_path[level].Children.Length == 0)
        {
            if (level == 0)
                _root = new IndexLeaf();
            else
                RemoveChild(level - 1);
        }

        while (_root is IndexBranch { Children.Length: 1 } root)
            _root = root.Children[0];
    }
}
