using System.Runtime.CompilerServices;

namespace Kv.Store;

/// <summary>A leaf of the key index: sorted keys, each with a slot. Slots contain no references, so the GC does not
/// scan them.</summary>
internal sealed class IndexLeaf : IndexNode
{
    public const int KeysMax = 128;
    public const int KeysMin = KeysMax / 4;
    public const int BytesMax = 16 * 1024;

    private const int LargeKeysMin = 8;

    private KeySlot[] _slots = [];

    // The position of the last insert, used to detect ascending inserts.
    private int _lastInsert = -1;
    private bool _isAscending;

    public int Count => Keys.Count;

    public Span<KeySlot> Slots => _slots.AsSpan(0, Keys.Count);

    /// <summary>The number of slots with old revisions or tombstones, which a compaction might drop.</summary>
    public int PastCount { get; set; }

    public int AllocatedBytes => Keys.AllocatedBytes + (_slots.Length * Unsafe.SizeOf<KeySlot>());

    /// <summary>Whether the leaf has too many keys, or so many bytes that inserts are expensive. A few keys always fit,
    /// however large they are.</summary>
    public bool IsOverfull => Count > KeysMax || (Keys.Bytes > BytesMax && Count > LargeKeysMin);

    public void Insert(int position, ReadOnlySpan<byte> key, in KeySlot slot)
    {
        int count = Count;
        if (count == _slots.Length)
            Array.Resize(ref _slots, GrownCapacity(count));
        _slots.AsSpan(position, count - position).CopyTo(_slots.AsSpan(position + 1));
        _slots[position] = slot;
        Keys.Insert(position, key);
        _isAscending = position == _lastInsert + 1;
        _lastInsert = position;
    }

    public void RemoveAt(int position)
    {
        _slots.AsSpan(position + 1, Count - position - 1).CopyTo(_slots.AsSpan(position));
        Keys.RemoveAt(position);
        _lastInsert = -1;
    }

    /// <summary>Splits the leaf and returns the right part. If inserts are ascending, it splits after the last insert
    /// so that leaves stay full. Otherwise it splits in the middle.</summary>
    public IndexLeaf Split(IndexUsage usage, out byte[] separator)
    {
        int cut = _isAscending && _lastInsert > 0 ? Math.Min(_lastInsert + 1, Count - 1) : Count / 2;
        separator = Keys.ShortestBetween(cut);
        bool isAppending = _isAscending && cut == Count - 1;
        var right = new IndexLeaf
        {
            Keys = Keys.Slice(cut, Count, leavesRoom: !_isAscending),
            _slots = new KeySlot[isAppending && !Keys.IsFrugal ? Count : GrownCapacity(Count - cut)],
            _lastInsert = isAppending ? 0 : -1,
        };
        Slots[cut..].CopyTo(right._slots);

        // Both parts keep room to grow. In a large index, every replaced array is old garbage, which only a full
        // collection frees.
        if (cut < _slots.Length / 2 || Keys.IsFrugal)
            _slots = Slots[..cut].ToArray();
        Keys = Keys.Slice(0, cut, leavesRoom: !_isAscending);
        _lastInsert = cut - 1;
        Summarize();
        right.Summarize();
        right.Usage = usage.Of(right, 0, right.Count);
        Usage = Usage.Minus(right.Usage);
        return right;
    }

    /// <summary>A frugal leaf frees its spare room. It then takes little more, as do those split from it.</summary>
    public void SetFrugal(bool isFrugal)
    {
        Keys.IsFrugal = isFrugal;
        if (isFrugal && Count > 0)
            (_slots, Keys) = (Slots.ToArray(), Keys.Slice(0, Count));
    }

    public bool CanAbsorb(IndexLeaf right) =>
        Count + right.Count <= KeysMax * 3 / 4 && Keys.Bytes + right.Keys.Bytes <= BytesMax / 2;

    /// <summary>Merges the right sibling into this leaf.</summary>
    public void Absorb(IndexLeaf right)
    {
        for (int index = 0; index < right.Count; index++)
            Insert(Count, right.Keys.ToArray(index), right._slots[index]);
        Keys = Keys.Slice(0, Count);
        _lastInsert = -1;
        Usage = Usage.Plus(right.Usage);
        Summarize();
    }

    private void Summarize()
    {
        NewestMain = 0;
        PastCount = 0;
        foreach (ref readonly KeySlot slot in Slots)
        {
            PastCount += slot.HasPast ? 1 : 0;
            NewestMain = Math.Max(NewestMain, slot.Main);
        }
    }

    // A leaf has one key too many just before it splits.
    private int GrownCapacity(int count) => Math.Min(Keys.GrownCapacity(count), Math.Max(KeysMax, count) + 1);
}
