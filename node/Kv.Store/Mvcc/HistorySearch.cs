using Kv.Files;

namespace Kv.Store;

/// <summary>Finds the oldest revision at which a compaction frees a given amount. A compaction drops a row only if a
/// later one has replaced it, so the age of the rows does not tell that revision. The search therefore walks the key
/// index, and adds each old row to the bin of the revision that made it obsolete. If the bin in which the sum reaches
/// the goal is too coarse, another walk divides that bin.
/// <para>It runs in short steps on the compaction thread. The store may change between them, which makes the result
/// inexact, but never unsafe.</para></summary>
internal sealed class HistorySearch(KeySpace space, ILane lane, HistoryGoal goal, Action<HistoryCut> found)
{
    private const int BinCount = 1024;

    // The number of keys and old revisions that one step reads while all reads and writes wait for the index lock.
    private const int StepRows = 4096;

    // A bin is fine enough if it holds at most this part of the goal.
    private const int PrecisionPart = 8;

    private readonly KeyIndex _index = space.Index;
    private readonly long[] _bins = new long[BinCount];
    private readonly Stack<UnreadPast> _unread = new();

    // The bins cover the revisions after _before.Revision, up to _last.
    private HistoryCut _before = new(Math.Max(space.Compacted, 0), Freed: 0);
    private long _last = space.Current;

    private long BinWidth => ((_last - _before.Revision) / BinCount) + 1;

    public void Begin()
    {
        Array.Clear(_bins);
        lane.Post(() => Step(from: []));
    }

    // "from" is null once all leaves have been visited.
    private void Step(byte[]? from)
    {
        int budget = StepRows;
        lock (space.IndexLock)
        {
            while (budget > 0 && _unread.TryPop(out UnreadPast past))
                ReadPast(past, ref budget);
            if (budget > 0 && from is not null)
                from = ReadLeaves(from, budget);
        }

        if (from is null && _unread.Count == 0)
            Conclude();
        else
            lane.Post(() => Step(from));
    }

    // Returns the key at which the next step continues, or null after the last leaf.
    private byte[]? ReadLeaves(byte[] from, int budget)
    {
        var scan = new IndexScan(new KeyRange(from, KeyRange.All.End));
        while (budget > 0 && _index.MoveNext(ref scan, out IndexLeaf leaf, out int first, out int end))
        {
            budget -= leaf.PastCount > 0 ? end - first + 1 : 1;
            for (int position = first; position < end && leaf.PastCount > 0; position++)
                ReadKey(leaf.Slots[position], leaf.Keys.LengthOf(position), ref budget);
        }

        byte[]? next = scan.IsDone ? null : scan.Next.ToArray();
        scan.Dispose();
        return next;
    }

    private void ReadKey(in KeySlot slot, int keyBytes, ref int budget)
    {
        if (!slot.IsLive)
            Add(slot.Main + 1, keyBytes); // a compaction keeps the tombstones of its own revision
        if (slot.HoldsPut)
            Add(slot.Main, keyBytes + slot.ValueBytes);
        if (_index.PastOf(slot) is not { } past)
            return;
        long followedAt = slot.HoldsPut ? slot.HeldPut.Main : slot.Main;
        ReadPast(new UnreadPast(past, keyBytes, Next: 0, past.Count, followedAt), ref budget);
    }

    private void ReadPast(UnreadPast unread, ref int budget)
    {
        PastRevisions past = unread.Revisions;
        int count = Math.Min(unread.Count, past.Count);
        for (int index = unread.Next; index < count && past[index].Main <= _last; index++)
        {
            if (budget-- <= 0)
            {
                _unread.Push(unread with { Next = index });
                return;
            }

            ref readonly PastEntry row = ref past[index];
            long replacedAt = index + 1 < count ? past[index + 1].Main : unread.FollowedAt;
            Add(row.IsDelete ? row.Main + 1 : replacedAt, unread.KeyBytes + row.ValueBytes);
        }
    }

    private void Add(long obsoleteAt, long bytes)
    {
        if (obsoleteAt > _before.Revision && obsoleteAt <= _last)
            _bins[(obsoleteAt - _before.Revision - 1) / BinWidth] += goal.RowWeight + (bytes * goal.ByteWeight);
    }

    private void Conclude()
    {
        // This ends as the bin that reaches the goal, or else as the last one that frees anything.
        (HistoryCut start, HistoryCut end) = (_before, _before);
        for (int bin = 0; bin < BinCount && end.Freed < goal.Amount; bin++)
        {
            if (_bins[bin] == 0)
                continue;
            start = new HistoryCut(_before.Revision + (bin * BinWidth), end.Freed);
            end = new HistoryCut(Math.Min(start.Revision + BinWidth, _last), end.Freed + _bins[bin]);
        }

        bool isCoarse = end.Revision - start.Revision > 1 && end.Freed - start.Freed > goal.Amount / PrecisionPart;
        if (isCoarse)
        {
            (_before, _last) = (start, end.Revision);
            Begin();
            return;
        }

        bool freesTooMuch = end.Freed > 2 * goal.Amount && !goal.IsUrgent;
        found(freesTooMuch ? start : end);
    }

    /// <summary>The old revisions of a key from <paramref name="Next"/> up to <paramref name="Count"/>.</summary>
    /// <param name="FollowedAt">The revision that replaced the last of them.</param>
    private readonly record struct UnreadPast(
        PastRevisions Revisions, int KeyBytes, int Next, int Count, long FollowedAt);
}
