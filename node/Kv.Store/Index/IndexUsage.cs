namespace Kv.Store;

/// <summary>Reads the usage of any range from the summaries of the key index. It visits only the two paths to the
/// range's ends, so no table of prefixes is needed, and a restart gives the same figures.</summary>
internal readonly struct IndexUsage(PastTable past)
{
    /// <param name="start">Empty for the subtree's first key.</param>
    /// <param name="end">Exclusive. Empty for no end.</param>
    public KeyUsage Of(IndexNode node, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        if (start.IsEmpty && end.IsEmpty)
            return node.Usage;
        if (node is IndexLeaf leaf)
        {
            leaf.Keys.Find(start, out int from);
            int to = leaf.Count;
            if (!end.IsEmpty)
                leaf.Keys.Find(end, out to);
            return Of(leaf, from, to);
        }

        var branch = (IndexBranch)node;
        (int first, int last) = (branch.IndexOf(start), end.IsEmpty ? branch.Children.Length - 1 : branch.IndexOf(end));
        KeyUsage sum = default;
        for (int turn = first; turn <= last; turn++)
            sum = sum.Plus(Of(branch.Children[turn], turn == first ? start : [], turn == last ? end : []));
        return sum;
    }

    /// <summary>Sums the usage of a range of the leaf's slots, without using the leaf's summary.</summary>
    public KeyUsage Of(IndexLeaf leaf, int from, int to)
    {
        KeyUsage sum = default;
        for (int position = from; position < to; position++)
        {
            ref readonly KeySlot slot = ref leaf.Slots[position];
            long keyBytes = leaf.Keys.LengthOf(position);
            sum = sum.Plus(slot.IsLive ? new(Keys: 1, keyBytes + slot.ValueBytes, 0, 0)
                : slot.HoldsPut ? new(0, 0, OldRevisions: 2, (2 * keyBytes) + slot.ValueBytes)
                : new(0, 0, OldRevisions: 1, keyBytes));
            if (slot.Past != KeySlot.NoPast && past[slot.Past] is var older)
                sum = sum.Plus(new(0, 0, older.Count, (older.Count * keyBytes) + older.ValueBytes));
        }

        return sum;
    }

    /// <summary>Finds the key at a byte offset, as if all stored revisions were laid out in key order. Returns null if
    /// the offset is beyond the end.</summary>
    public byte[]? KeyAt(IndexNode node, long offset)
    {
        if (node is IndexBranch branch)
        {
            foreach (IndexNode child in branch.Children)
            {
                if (offset < child.Usage.StoredBytes)
                    return KeyAt(child, offset);
                offset -= child.Usage.StoredBytes;
            }

            return null;
        }

        var leaf = (IndexLeaf)node;
        for (int position = 0; position < leaf.Count; position++)
        {
            offset -= Of(leaf, position, position + 1).StoredBytes;
            if (offset < 0)
                return leaf.Keys.ToArray(position);
        }

        return null;
    }
}
