namespace Kv.Files.Pages;

/// <summary>A cached leaf and the key range that belongs in it. The range of the first or last leaf is unbounded on
/// that side.</summary>
internal struct LeafHint
{
    private NodeItem _low;
    private NodeItem _high;
    private bool _hasLow;
    private bool _hasHigh;

    public Node? Leaf { get; set; }

    public void SetLow(in NodeItem low)
    {
        _low = low;
        _hasLow = true;
    }

    public void SetHigh(in NodeItem high)
    {
        _high = high;
        _hasHigh = true;
    }

    /// <summary>Whether <paramref name="key"/> sorts after all keys in the bucket. Nearly every write is such an
    /// append, and this check takes one comparison.</summary>
    public readonly bool IsBeyondLast(ReadOnlySpan<byte> key) =>
        Leaf is { Count: > 0 } leaf && !_hasHigh && leaf[leaf.Count - 1].Key.SequenceCompareTo(key) < 0;

    public readonly bool Covers(ReadOnlySpan<byte> key) =>
        Leaf is not null
        && (!_hasLow || _low.Key.SequenceCompareTo(key) <= 0)
        && (!_hasHigh || _high.Key.SequenceCompareTo(key) > 0);
}
