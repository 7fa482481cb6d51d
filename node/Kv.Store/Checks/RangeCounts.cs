namespace Kv.Store;

/// <summary>Counts how many ranges cover a key, for ranges whose bounds are known beforehand. Each step takes
/// logarithmic time. A range adds to the count at its start and subtracts at its end, so the count for a key is the sum
/// over all bounds up to that key. A Fenwick tree holds those sums.</summary>
internal sealed class RangeCounts
{
    private readonly List<ReadOnlyMemory<byte>> _bounds;

    /// <summary>Element i sums the changes at the last (i &amp; -i) of the first i bounds.</summary>
    private readonly int[] _sums;

    /// <param name="bounds">The starts and ends of all ranges, in any order. The list is sorted and kept.</param>
    public RangeCounts(List<ReadOnlyMemory<byte>> bounds)
    {
        bounds.Sort(static (left, right) => left.Span.SequenceCompareTo(right.Span));
        _bounds = bounds;
        _sums = new int[bounds.Count + 1];
    }

    /// <summary>Changes the count of the keys from the start up to, but not including, the end.</summary>
    public void Add(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, int change)
    {
        AddFrom(start, change);
        AddFrom(end, -change);
    }

    public bool Covers(ReadOnlySpan<byte> key)
    {
        int count = 0;
        for (int index = CountBoundsUpTo(key); index > 0; index -= index & -index)
            count += _sums[index];
        return count > 0;
    }

    private void AddFrom(ReadOnlySpan<byte> bound, int change)
    {
        int first = CountBoundsUpTo(bound);
        Invariant.Require(first > 0 && _bounds[first - 1].Span.SequenceEqual(bound));
        for (int index = first; index < _sums.Length; index += index & -index)
            _sums[index] += change;
    }

    private int CountBoundsUpTo(ReadOnlySpan<byte> key)
    {
        (int low, int high) = (0, _bounds.Count);
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (_bounds[middle].Span.SequenceCompareTo(key) <= 0)
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }
}
