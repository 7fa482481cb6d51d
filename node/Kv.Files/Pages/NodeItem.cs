using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>One element. The value follows the key in memory, as it does in the file.</summary>
internal readonly unsafe struct NodeItem
{
    private readonly byte* _start;
    private readonly int _keyBytes;
    private readonly int _valueBytes;
    private readonly ulong _tag;

    public NodeItem(byte* start, int keyBytes, int valueBytes, ulong tag)
    {
        _start = start;
        _keyBytes = keyBytes;
        _valueBytes = valueBytes;
        _tag = tag;
    }

    public ReadOnlySpan<byte> Key => new(_start, _keyBytes);

    public ReadOnlySpan<byte> Value => new(_start + (uint)_keyBytes, _valueBytes);

    public ReadOnlySpan<byte> KeyAndValue => new(_start, _keyBytes + _valueBytes);

    public int Bytes => _keyBytes + _valueBytes;

    /// <summary>The child page. Valid only for branch elements.</summary>
    public PageId ChildPage => new(_tag);

    /// <summary>Whether the value is a nested bucket. Valid only for leaf elements.</summary>
    public bool IsBucket => (_tag & BucketFlag) != 0;

    public static NodeItem OfLeaf(Page page, int index)
    {
        var key = page.LeafKey(index);
        var value = page.LeafValue(index);
        return new NodeItem(Address(key), key.Length, value.Length, page.IsBucket(index) ? BucketFlag : 0);
    }

    public static NodeItem OfBranch(Page page, int index)
    {
        var key = page.BranchKey(index);
        return new NodeItem(Address(key), key.Length, 0, page.Child(index).Value);
    }

    /// <summary>Creates the element that points to an empty leaf. Only a root can be empty.</summary>
    public static NodeItem OfEmpty(PageId page) => new(null, 0, 0, page.Value);

    /// <summary>Creates the branch element for a page that begins with this element.</summary>
    public NodeItem AsParentOf(PageId page) => new(_start, _keyBytes, 0, page.Value);

    public void SaveElement(Span<byte> element, int pos, bool isLeaf)
    {
        if (isLeaf)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(element, (uint)_tag);
            BinaryPrimitives.WriteUInt32LittleEndian(element[LeafPosOffset..], (uint)pos);
            BinaryPrimitives.WriteUInt32LittleEndian(element[LeafKeyBytesOffset..], (uint)_keyBytes);
            BinaryPrimitives.WriteUInt32LittleEndian(element[LeafValueBytesOffset..], (uint)_valueBytes);
        }
        else
        {
            BinaryPrimitives.WriteUInt32LittleEndian(element, (uint)pos);
            BinaryPrimitives.WriteUInt32LittleEndian(element[BranchKeyBytesOffset..], (uint)_keyBytes);
            BinaryPrimitives.WriteUInt64LittleEndian(element[BranchChildOffset..], _tag);
        }
    }

    // The pointer stays valid because the span is in the mapped file.
    private static byte* Address(ReadOnlySpan<byte> key) =>
        (byte*)Unsafe.AsPointer(ref MemoryMarshal.GetReference(key));
}
