namespace Kv.Files.Pages;

/// <summary>Writes a tree's dirty nodes to pages, from the leaves up. Small nodes are merged with a sibling, large ones
/// are split, and each parent gets its children's new page IDs and first keys. All nodes go to new pages, so the
/// committed tree stays intact.</summary>
internal readonly struct TreeSpill(WriteTransaction transaction, double fillPercent)
{
    private const double FillPercentMin = 0.1;

    // A branch needs at least two children to be useful, and a split must leave two elements on each side.
    private const int BranchItemsMin = 2;
    private const int LeafItemsMin = 1;
    private const int PartItemsMin = 2;

    // A leaf that starts with a value of this size holds nothing else, because any change rewrites the whole leaf.
    private const int LargeItemBytes = 64 * 1024;

    private int PageSize => transaction.PageSize;

    /// <summary>Merges undersized nodes with a sibling and returns the new root. A root with only one child is replaced
    /// by that child.</summary>
    public Node Rebalance(Node root)
    {
        RebalanceChildren(root);
        while (!root.IsLeaf && root.Count == 1)
        {
            var child = transaction.LoadChild(root, 0);
            transaction.Free(root);
            root = child;
        }

        if (root.IsLeaf || root.Count > 0)
            return root;

        transaction.Free(root);
        return transaction.TakeNode(isLeaf: true);
    }

    public PageId Spill(Node root)
    {
        var parts = transaction.TakeNode(isLeaf: false);
        SpillInto(root, parts);
        while (parts.Count > 1)
        {
            var above = transaction.TakeNode(isLeaf: false);
            WriteParts(parts, above);
            parts = above;
        }

        return parts[0].ChildPage;
    }

    private void RebalanceChildren(Node branch)
    {
        if (branch.IsLeaf)
            return;

        for (int index = 0; index < branch.Count; index++)
        {
            if (branch.Child(index) is { } child)
                RebalanceChildren(child);
        }

        int at = 0;
        while (at < branch.Count)
        {
            if (branch.Child(at) is not { } child || !IsTooSmall(child))
            {
                at++;
            }
            else if (child.Count == 0)
            {
                transaction.Free(child);
                branch.RemoveAt(at);
            }
            else if (branch.Count == 1)
            {
                break; // no sibling: the branch itself is now too small
            }
            else
            {
                // Check the merged node again, because it may still be too small. If it is too large, it is split
                // later.
                at = Math.Max(at, 1);
                Join(branch, at - 1);
                at--;
            }
        }
    }

    private void Join(Node branch, int left)
    {
        var into = transaction.LoadChild(branch, left);
        var from = transaction.LoadChild(branch, left + 1);
        into.Append(from);
        into.HasShrunk = true;
        transaction.Free(from);
        branch.RemoveAt(left + 1);
    }

    private bool IsTooSmall(Node node)
    {
        int itemsMin = node.IsLeaf ? LeafItemsMin : BranchItemsMin;
        return node.IsToJoin || (node.HasShrunk && (node.Bytes <= PageSize / 4 || node.Count < itemsMin));
    }

    private void SpillInto(Node node, Node parent)
    {
        var source = node;
        if (!node.IsLeaf)
        {
            source = transaction.TakeNode(isLeaf: false);
            for (int index = 0; index < node.Count; index++)
            {
                if (node.Child(index) is { } child)
                    SpillInto(child, source);
                else
                    source.Add(node[index], child: null);
            }
        }

        transaction.Free(node);
        if (node.Destination is { } destination && PagesFor(source.Bytes) == node.PageCount)
            source.Destination = destination;
        else if (node.Destination is { } unused)
            transaction.GiveBack(unused, node.PageCount);
        WriteParts(source, parent);
    }

    private void WriteParts(Node node, Node parent)
    {
        int from = 0;
        long bytesLeft = node.Bytes;
        do
        {
            int to = Cut(node, from, bytesLeft, out long bytes);
            int pages = PagesFor(bytes);
            bool isWhole = from == 0 && to == node.Count;
            var id = isWhole && node.Destination is { } chosen ? chosen : transaction.Allocate(pages);
            node.Save(transaction.Writer.Add(id, pages), from, to, id, overflow: pages - 1);
            parent.Add(node.Count == 0 ? NodeItem.OfEmpty(id) : node[from].AsParentOf(id), child: null);
            bytesLeft -= bytes - PageLayout.HeaderBytes;
            from = to;
        }
        while (from < node.Count);
    }

    private int PagesFor(long bytes) => checked((int)((bytes + PageSize - 1) / PageSize));

    /// <summary>Returns the end index and size of the part that starts at <paramref name="from"/> when the node is
    /// split.</summary>
    private int Cut(Node node, int from, long bytesLeft, out long bytes)
    {
        if (node.IsLeaf && bytesLeft > LargeItemBytes && node[from].Bytes >= LargeItemBytes)
        {
            bytes = PageLayout.HeaderBytes + PageLayout.ElementBytes + node[from].Bytes;
            return from + 1;
        }

        bytes = bytesLeft;
        if (bytesLeft <= PageSize || node.Count - from <= 2 * PartItemsMin)
            return node.Count;

        long threshold = (long)(PageSize * Math.Clamp(fillPercent, FillPercentMin, 1));
        bytes = PageLayout.HeaderBytes;
        int to = from;
        while (to < node.Count - PartItemsMin)
        {
            int next = PageLayout.ElementBytes + node[to].Bytes;
            if (to - from >= PartItemsMin && bytes + next > threshold)
                break;
            bytes += next;
            to++;
        }

        return to;
    }
}
