namespace Kv.Store;

/// <summary>Drops the revisions of one leaf of the key index that a compaction at <paramref name="revision"/> makes
/// unreadable. It can stop at any point, even within one key. Starting again on the same leaf then finishes the work,
/// whatever has been written in between.</summary>
/// <param name="dropped">Receives the rows of the dropped revisions.</param>
internal readonly struct LeafCompaction(IndexLeaf leaf, PastTable table, long revision, List<RowSummary>? dropped)
{
    /// <summary>Returns false if the budget, which counts keys and old revisions, has run out first.</summary>
    public bool TryFinish(ref int budget)
    {
        int slotCount = leaf.Count;
        bool isFinished = true;
        for (int position = leaf.Count - 1; position >= 0 && isFinished; position--)
        {
            if (!leaf.Slots[position].HasPast)
                continue;

            // The older revisions go first, so that an unfinished key still has a history without gaps.
            isFinished = TryCompactPast(ref leaf.Slots[position], ref budget);
            if (isFinished)
                CompactTombstone(position);
        }

        // The slots are charged last, so that even the smallest budget drops something.
        budget -= slotCount;
        return isFinished;
    }

    // Drops the key's compacted revisions from the table of older revisions. Returns false if some are left.
    private bool TryCompactPast(ref KeySlot slot, ref int budget)
    {
        if (slot.Past == KeySlot.NoPast)
            return true;

        PastRevisions past = table[slot.Past];
        int keptCount = past.Count - CountCompacted(slot, past);
        while (past.Count > keptCount && budget > 0)
            budget -= past.DropOldest(past.Count - keptCount, dropped);
        if (past.Count > 0)
            return past.Count == keptCount;

        table.Remove(slot.Past);
        slot.Past = KeySlot.NoPast;
        leaf.PastCount -= slot.IsLive ? 1 : 0;
        return true;
    }

    private int CountCompacted(in KeySlot slot, PastRevisions past)
    {
        // This is the revision that will follow those of the table once the key is compacted.
        bool keepsHeldPut = slot.HoldsPut && slot.Main > revision;
        KeySlot following = keepsHeldPut ? slot.HeldPut : slot;
        if (following.Main > revision)
            return past.CountCompacted(revision);

        // One transaction can delete a key and put it again. Watchers can still receive both events.
        bool keepsTombstone = following.IsLive && past.EndsWithDeletionAt(revision);
        return keepsTombstone ? past.Count - 1 : past.Count;
    }

    // A tombstone at the compaction revision loses the put that it holds, and an earlier one leaves the index.
    private void CompactTombstone(int position)
    {
        ref KeySlot slot = ref leaf.Slots[position];
        if (slot.IsLive || slot.Main > revision)
            return;

        if (slot.HoldsPut)
        {
            dropped?.Add(slot.HeldPut.Summary);
            slot.DropHeldPut();
        }

        if (slot.Main < revision)
        {
            dropped?.Add(slot.Summary);
            leaf.RemoveAt(position);
            leaf.PastCount--;
        }
    }
}
