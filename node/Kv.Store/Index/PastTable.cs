namespace Kv.Store;

/// <summary>Holds the older revisions of the keys that have any. Slots refer to it by number, which is half the size of
/// a reference and needs no GC tracing. It grows in blocks, because copying millions of entries would stall the apply
/// thread.</summary>
internal sealed class PastTable
{
    private const int BlockBits = 12;
    private const int BlockMask = (1 << BlockBits) - 1;

    private readonly List<PastRevisions?[]> _blocks = [];
    private readonly Stack<int> _free = new();
    private int _next;

    public PastRevisions this[int number] => _blocks[number >> BlockBits][number & BlockMask]!;

    public int Add()
    {
        if (!_free.TryPop(out int number))
        {
            number = _next++;
            if (number >> BlockBits == _blocks.Count)
                _blocks.Add(new PastRevisions?[1 << BlockBits]);
        }

        _blocks[number >> BlockBits][number & BlockMask] = new PastRevisions();
        return number;
    }

    public void Remove(int number)
    {
        _blocks[number >> BlockBits][number & BlockMask] = null;
        _free.Push(number);
    }
}
