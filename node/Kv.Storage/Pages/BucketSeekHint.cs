namespace Kv.Storage.Pages;

/// <summary>Remembers the position of the last lookup in a bucket, to speed up the next. It starts empty and is valid
/// as long as the bucket.</summary>
public ref struct BucketSeekHint
{
    private readonly Page _leaf;
    private readonly int _count;
    private int _index;

    internal BucketSeekHint(Page leaf, int index)
    {
        _leaf = leaf;
        _count = leaf.Count;
        _index = index;
    }

    internal readonly ReadOnlySpan<byte> Value => _leaf.LeafValue(_index);

    internal bool TryStepTo(scoped ReadOnlySpan<byte> key)
    {
        int next = _index + 1;
        if (next >= _count || !_leaf.LeafKey(next).SequenceEqual(key) || _leaf.IsBucket(next))
            return false;
        _index = next;
        return true;
    }
}
