namespace Kv.Store;

/// <summary>Holds the older revisions of the keys that have any. Slots refer to it by number, which is half the size of
/// a reference and needs no GC tracing. It grows in blocks, because copying millions of entries would stall the apply
/// thread.</summary>
internal sealed class PastTable
{
    private const int BlockBits = 12;
    private const int BlockMask = (1 << BlockBits) - 1;

    private readonly List<PastRevisions?[]> _blocks = [];

    // Each free number links to the next. A list that grew during a compaction would trigger full garbage collections.
    private readonly List<int[]> _nextFree = [];
    private int _firstFree = KeySlot.NoPast;
    private int _next;

    public PastRevisions this[int number] => _blocks[number >> BlockBits][number & BlockMask]!;

    public int Add()
    {
        int number = _firstFree;
        if (number != KeySlot.NoPast)
        {
            _firstFree = _nextFree[number >> BlockBits][number & BlockMask];
        }
        else
        {
            number = _next++;
            if (number >> BlockBits == _blocks.Count)
            {
                _blocks.Add(new PastRevisions?[1 << BlockBits]);
                _nextFree.Add(new int[1 << BlockBits]);
            }
        }

        _blocks[number >> BlockBits][number & BlockMask] = new ShortPast();
        return number;
    }

    /// <summary>Returns the revisions with this number, in a form that can take one more.</summary>
    public PastRevisions WithRoom(int number)
    {
        PastRevisions revisions = this[number];
        if (revisions is ShortPast { IsFull: true } full)
            _blocks[number >> BlockBits][number & BlockMask] = revisions = new LongPast(full);
        return revisions;
    }

    public void SortAll()
    {
        foreach (PastRevisions? revisions in _blocks.SelectMany(static block => block))
            revisions?.Sort();
    }

    public void Remove(int number)
    {
        _blocks[number >> BlockBits][number & BlockMask] = null;
        _nextFree[number >> BlockBits][number & BlockMask] = _firstFree;
        _firstFree = number;
    }
}
