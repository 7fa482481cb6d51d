namespace Kv.Files.Pages;

/// <summary>The range of keys allowed under a branch element. An empty bound means unbounded, since keys are never
/// empty.</summary>
internal readonly ref struct KeyRange
{
    private readonly ReadOnlySpan<byte> _low;
    private readonly ReadOnlySpan<byte> _high;

    private KeyRange(ReadOnlySpan<byte> low, ReadOnlySpan<byte> high)
    {
        _low = low;
        _high = high;
    }

    public static KeyRange All => default;

    public KeyRange From(ReadOnlySpan<byte> low) => new(low, _high);

    public KeyRange To(ReadOnlySpan<byte> high) => new(_low, high);

    /// <summary>Returns the key of an element, which must be after the previous one. A page's keys are then all in
    /// this range if the first and the last are.</summary>
    public ReadOnlySpan<byte> CheckedKey(
        CommittedState state, scoped in Page page, int index, scoped ReadOnlySpan<byte> previous)
    {
        ReadOnlySpan<byte> key = page.IsLeaf ? page.LeafKey(index) : page.BranchKey(index);
        bool isOuter = index == 0 || index == page.Count - 1;
        if (key.SequenceCompareTo(previous) <= 0 || (isOuter && !Contains(key)))
            state.ThrowCorrupt(page.Id, $"element {index} is out of order");
        return key;
    }

    public bool Contains(ReadOnlySpan<byte> key) =>
        _low.SequenceCompareTo(key) <= 0 && (_high.IsEmpty || _high.SequenceCompareTo(key) > 0);
}
