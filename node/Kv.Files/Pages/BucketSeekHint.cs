namespace Kv.Files.Pages;

/// <summary>Remembers the position of the last lookup in a bucket, to speed up the next. It starts empty and is valid
/// as long as the bucket.</summary>
public ref struct BucketSeekHint
{
    private const int LeavesAhead = 3;

    private readonly Page _parent;
    private Page _leaf;
    private ReadAhead _ahead;
    private int _child;
    private int _count;
    private int _index;

    internal BucketSeekHint(Page leaf, int index, Page parent, int child)
    {
        _leaf = leaf;
        _parent = parent;
        _child = child;
        _count = leaf.Count;
        _index = index;
    }

    /// <summary>Counts the lookups that needed a search; see <see cref="ReadAhead.OnJump"/>.</summary>
    internal int Jumps { get; init; }

    internal readonly ReadOnlySpan<byte> Value => _leaf.LeafValue(_index);

    internal bool TryStepTo(scoped ReadOnlySpan<byte> key, CommittedState state)
    {
        int next = _index + 1;
        if (next == _count)
            return TryStepToNextLeaf(key, state);
        if (next > _count || !_leaf.LeafKey(next).SequenceEqual(key) || _leaf.IsBucket(next))
            return false;
        _index = next;
        return true;
    }

    // With values of 1 KiB, every third step leaves the leaf.
    private bool TryStepToNextLeaf(scoped ReadOnlySpan<byte> key, CommittedState state)
    {
        int child = _child + 1;
        if (_parent.IsLeaf || child >= _parent.Count || !_parent.BranchKey(child).SequenceEqual(key))
            return false;
        Page leaf = state.GetPage(_parent.Child(child));
        if (!leaf.IsLeaf || leaf.Count == 0 || !leaf.LeafKey(0).SequenceEqual(key) || leaf.IsBucket(0))
            return false;
        if (child + LeavesAhead < _parent.Count)
            state.Prefetch(_parent.Child(child + LeavesAhead), leaf);
        _ahead.OnChild(state, _parent, child, leaf);
        (_leaf, _child, _count, _index) = (leaf, child, leaf.Count, 0);
        return true;
    }
}
