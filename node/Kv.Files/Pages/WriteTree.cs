using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>The tree of one bucket in a write transaction. A change loads the pages from the root to the leaf as nodes,
/// and the commit turns them back into pages. The last modified leaf is cached with its key range, so ascending writes,
/// especially appends, skip the descent.</summary>
internal sealed unsafe class WriteTree
{
    private readonly WriteTransaction _transaction;
    private readonly BucketHeader _header;
    private Node? _root; // null while nothing has changed
    private LeafHint _hint;

    public WriteTree(WriteTransaction transaction, BucketHeader header)
    {
        _transaction = transaction;
        _header = header;
    }

    /// <summary>The committed root page; 0 if the bucket is inline.</summary>
    public PageId RootPage => _header.Root;

    public bool IsInline => _header.IsInline;

    public bool HasChanged => _root is not null;

    public bool TryFind(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value, out bool isBucket)
    {
        if (_root is { } node)
        {
            while (!node.IsLeaf)
            {
                int child = node.SearchBranch(key);
                if (node.Child(child) is not { } below)
                    return TryFind(_transaction.State.GetPage(node[child].ChildPage), key, out value, out isBucket);
                node = below;
            }

            int index = node.SearchLeaf(key, out bool isExact);
            value = isExact ? node[index].Value : default;
            isBucket = isExact && node[index].IsBucket;
            return isExact;
        }

        return TryFind(CommittedRoot(), key, out value, out isBucket);
    }

    /// <param name="account">Hears of the change, unless it is null.</param>
    public void Set(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isBucket, RowLedger.Account? account)
    {
        account?.OnAdded(key, value, isBucket);
        byte* memory = _transaction.Memory.Copy(key, value);
        var item = new NodeItem(memory, key.Length, value.Length, isBucket ? BucketFlag : 0);
        if (_hint.IsBeyondLast(key))
        {
            _hint.Leaf!.Add(item, child: null);
            return;
        }

        var leaf = Reach(key);
        int index = leaf.SearchLeaf(key, out bool isExact);
        if (!isExact)
        {
            leaf.Insert(index, item);
            return;
        }

        // The store never uses one name for both, so the flag is damaged.
        if (leaf[index].IsBucket != isBucket)
            _transaction.State.ThrowCorrupt(leaf.Page, "a key is marked as a bucket, or a bucket as a key");
        account?.OnRemoved(key, leaf[index].Value, isBucket);
        leaf.Replace(index, item);
    }

    public bool Remove(ReadOnlySpan<byte> key, bool isBucket, RowLedger.Account? account)
    {
        // Do not dirty any pages if the key does not exist.
        if (!_hint.Covers(key) && !TryFind(key, out _, out _))
            return false;

        var leaf = Reach(key);
        int index = leaf.SearchLeaf(key, out bool isExact);
        if (!isExact || leaf[index].IsBucket != isBucket)
            return false;

        account?.OnRemoved(key, leaf[index].Value, isBucket);
        leaf.RemoveAt(index);
        return true;
    }

    /// <summary>Loads the nodes on the path to the leaf where <paramref name="key"/> belongs.</summary>
    public Node Reach(ReadOnlySpan<byte> key)
    {
        if (_hint.Covers(key))
            return _hint.Leaf!;

        var node = Root();
        var hint = default(LeafHint);
        for (int depth = 0; !node.IsLeaf; depth++)
        {
            if (depth == DepthMax)
                _transaction.State.ThrowCorrupt(node.Page, "the B+tree contains a cycle");

            int index = node.SearchBranch(key);
            if (index > 0)
                hint.SetLow(node[index]);
            if (index + 1 < node.Count)
                hint.SetHigh(node[index + 1]);
            node = _transaction.LoadChild(node, index);
        }

        hint.Leaf = node;
        _hint = hint;
        return node;
    }

    /// <summary>Loads the node at <paramref name="depth"/> on the path to <paramref name="key"/>. The commit then moves
    /// it and its ancestors to new pages.</summary>
    public Node Unpack(ReadOnlySpan<byte> key, int depth)
    {
        var node = Root();
        for (int step = 0; step < depth; step++)
            node = _transaction.LoadChild(node, node.SearchBranch(key));
        return node;
    }

    public Node Root() => _root ??= _transaction.Load(CommittedRoot(), isInline: IsInline);

    /// <summary>Merges undersized nodes. Must be called before <see cref="Spill"/>.</summary>
    public void Rebalance()
    {
        _transaction.Observer?.OnRebalancing();
        _hint = default;
        _root = new TreeSpill(_transaction, fillPercent: 1).Rebalance(Root());
        _transaction.Observer?.OnRebalanced();
    }

    /// <summary>Writes all nodes to pages and returns the root page.</summary>
    public PageId Spill(double fillPercent) => new TreeSpill(_transaction, fillPercent).Spill(Root());

    /// <summary>Frees all pages, and calls <paramref name="onBucket"/> for each nested bucket.</summary>
    public void Free(FoundBucket onBucket)
    {
        if (_root is not null)
            Free(_root, onBucket);
        else
            Free(CommittedRoot(), isInline: IsInline, onBucket, depth: 0);
    }

    private void Free(Node node, FoundBucket onBucket)
    {
        _transaction.Free(node);
        for (int index = 0; index < node.Count; index++)
        {
            if (node.IsLeaf)
            {
                if (node[index].IsBucket)
                    onBucket(node[index].Key, node[index].Value);
            }
            else if (node.Child(index) is { } child)
            {
                Free(child, onBucket);
            }
            else
            {
                Free(_transaction.State.GetPage(node[index].ChildPage), isInline: false, onBucket, depth: 0);
            }
        }
    }

    private void Free(Page page, bool isInline, FoundBucket onBucket, int depth)
    {
        if (depth > DepthMax)
            _transaction.State.ThrowCorrupt(page.Id, "the B+tree contains a cycle");
        if (!isInline)
            _transaction.Free(page.Id, page.PageCount);

        for (int index = 0; index < page.Count; index++)
        {
            if (!page.IsLeaf)
                Free(_transaction.State.GetPage(page.Child(index)), isInline: false, onBucket, depth + 1);
            else if (page.IsBucket(index))
                onBucket(page.LeafKey(index), page.LeafValue(index));
        }
    }

    private bool TryFind(Page page, ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value, out bool isBucket)
    {
        var state = _transaction.State;
        for (int depth = 0; !page.IsLeaf; depth++)
        {
            if (depth == DepthMax)
                state.ThrowCorrupt(page.Id, "the B+tree contains a cycle");
            page = state.GetPage(page.Child(page.SearchBranch(key)));
        }

        int index = page.SearchLeaf(key, out bool isExact);
        value = isExact ? page.LeafValue(index) : default;
        isBucket = isExact && page.IsBucket(index);
        return isExact;
    }

    private Page CommittedRoot() => _header.RootPage(_transaction.State);

    public delegate void FoundBucket(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value);
}
