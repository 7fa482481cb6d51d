using System.Buffers.Binary;
using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>A leaf or branch that a write transaction modifies, with the page's elements unpacked into an array. Keys
/// and values are not copied; they stay in the mapped file or in the transaction's <see cref="Arena"/>. A node may hold
/// any number of elements until the commit turns it into pages. Every node is dirty, and so are its ancestors: reads
/// never create nodes.</summary>
internal sealed class Node
{
    private const int ItemsMin = 32;

    private NodeItem[] _items = new NodeItem[ItemsMin];
    private Node?[] _children = [];

    public bool IsLeaf { get; private set; }

    /// <summary>The page that the node was loaded from; unset for a new node.</summary>
    public PageId Page { get; private set; }

    public int PageCount { get; private set; }

    public int Count { get; private set; }

    /// <summary>The node's serialized size.</summary>
    public long Bytes { get; private set; }

    /// <summary>The pages already allocated for the node's new position, if any. There are as many as it occupies now.
    /// </summary>
    public PageId? Destination { get; set; }

    /// <summary>Whether to merge the node with its left sibling regardless of size.</summary>
    public bool IsToJoin { get; set; }

    /// <summary>Whether elements were removed, so that the node may need rebalancing.</summary>
    public bool HasShrunk { get; set; }

    public int Capacity => _items.Length;

    public ref readonly NodeItem this[int index] => ref _items[index];

    public ReadOnlySpan<NodeItem> Items => new(_items, 0, Count);

    public void StartEmpty(bool isLeaf)
    {
        IsLeaf = isLeaf;
        Page = default;
        PageCount = 0;
        Count = 0;
        Bytes = HeaderBytes;
        HasShrunk = false;
        Destination = null;
        IsToJoin = false;
    }

    /// <summary>Unpacks <paramref name="page"/>. The node of an inline bucket owns no pages.</summary>
    public void Load(Page page, bool isInline)
    {
        StartEmpty(page.IsLeaf);
        if (!isInline)
        {
            Page = page.Id;
            PageCount = page.PageCount;
        }

        int count = page.Count;
        Reserve(count);
        for (int index = 0; index < count; index++)
            Add(IsLeaf ? NodeItem.OfLeaf(page, index) : NodeItem.OfBranch(page, index), child: null);
    }

    public Node? Child(int index) => _children[index];

    public void SetChild(int index, Node child) => _children[index] = child;

    public void Add(in NodeItem item, Node? child)
    {
        if (Count == _items.Length || (!IsLeaf && Count == _children.Length))
            Reserve(Count + 1);
        _items[Count] = item;
        if (!IsLeaf)
            _children[Count] = child;
        Count++;
        Bytes += ElementBytes + item.Bytes;
    }

    /// <summary>Inserts an element into a leaf.</summary>
    public void Insert(int index, in NodeItem item)
    {
        if (index < Count)
        {
            Reserve(Count + 1);
            Array.Copy(_items, index, _items, index + 1, Count - index);
        }
        else
        {
            Reserve(Count + 1);
        }

        _items[index] = item;
        Count++;
        Bytes += ElementBytes + item.Bytes;
    }

    public void Replace(int index, in NodeItem item)
    {
        Bytes += item.Bytes - _items[index].Bytes;
        _items[index] = item;
    }

    public void RemoveAt(int index)
    {
        Bytes -= ElementBytes + _items[index].Bytes;
        Count--;
        Array.Copy(_items, index + 1, _items, index, Count - index);
        if (!IsLeaf)
        {
            Array.Copy(_children, index + 1, _children, index, Count - index);
            _children[Count] = null;
        }

        HasShrunk = true;
    }

    public void Append(Node other)
    {
        Invariant.Require(IsLeaf == other.IsLeaf);
        Reserve(Count + other.Count);
        for (int index = 0; index < other.Count; index++)
            Add(other._items[index], other.IsLeaf ? null : other._children[index]);
    }

    /// <summary>Drops its references to other nodes, so that it can be reused.</summary>
    public void Clear()
    {
        Array.Clear(_children);
        Count = 0;
    }

    /// <summary>Returns the index of the first key that is greater than or equal to <paramref name="key"/>.</summary>
    public int SearchLeaf(ReadOnlySpan<byte> key, out bool isExact)
    {
        int low = 0;
        int high = Count;
        isExact = false;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            int order = _items[middle].Key.SequenceCompareTo(key);
            if (order == 0)
            {
                isExact = true;
                return middle;
            }

            if (order < 0)
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }

    /// <summary>Returns the last child whose first key is at most <paramref name="key"/>, or the first child if there
    /// is none.</summary>
    public int SearchBranch(ReadOnlySpan<byte> key)
    {
        int low = 0;
        int high = Count - 1;
        while (low < high)
        {
            int middle = (low + high + 1) >>> 1;
            if (_items[middle].Key.SequenceCompareTo(key) <= 0)
                low = middle;
            else
                high = middle - 1;
        }

        return low;
    }

    /// <summary>Serializes elements <paramref name="from"/> to <paramref name="to"/> with a page header, overwriting
    /// all of <paramref name="page"/>.</summary>
    public void Save(Span<byte> page, int from, int to, PageId id, int overflow)
    {
        int count = to - from;
        BinaryPrimitives.WriteUInt64LittleEndian(page, id.Value);
        BinaryPrimitives.WriteUInt16LittleEndian(page[FlagsOffset..], IsLeaf ? LeafFlag : BranchFlag);
        BinaryPrimitives.WriteUInt16LittleEndian(page[CountOffset..], checked((ushort)count));
        BinaryPrimitives.WriteUInt32LittleEndian(page[OverflowOffset..], (uint)overflow);

        int element = HeaderBytes;
        int free = HeaderBytes + (count * ElementBytes);
        foreach (ref readonly var item in new ReadOnlySpan<NodeItem>(_items, from, count))
        {
            item.SaveElement(page.Slice(element, ElementBytes), free - element, IsLeaf);
            item.KeyAndValue.CopyTo(page[free..]);
            element += ElementBytes;
            free += item.Bytes;
        }

        page[free..].Clear(); // stale bytes in the reused buffer must not reach the disk
    }

    private void Reserve(int count)
    {
        if (_items.Length < count)
            Array.Resize(ref _items, Math.Max(count, _items.Length * 2));
        if (!IsLeaf && _children.Length < _items.Length)
            Array.Resize(ref _children, _items.Length);
    }
}
