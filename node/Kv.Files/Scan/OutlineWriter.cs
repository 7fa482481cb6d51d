using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using Kv.Wire;
using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Scan;

/// <summary>Reduces a value to at most <see cref="PageScan.DigestBytesMax"/> bytes, and returns their number. It is
/// also called for the stale contents of free pages, so it must accept any input.</summary>
public delegate int ValueDigest(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, Span<byte> digest);

/// <summary>Checks one page by itself, and writes its outline: all that is needed to check the tree later. Numbers are
/// varints.
/// <code>
/// outline   kind (Leaf or Branch), page count, element count, elements ...   or   kind (Fault), text
/// element   bytes shared with the previous key, key length, n, n bytes (the rest is zeros), kind, content
/// content   Digest and Inline: length, bytes (Inline: an outline)       Child and Bucket: page ID
/// </code></summary>
internal sealed class OutlineWriter(ValueDigest digest)
{
    private readonly ArrayBufferWriter<byte> _output = new();
    private OutlineWriter? _inner;

    /// <summary>The result is valid until the next call.</summary>
    public ReadOnlySpan<byte> Write(ReadOnlySpan<byte> page, int pageCount, int nesting = 0)
    {
        _output.ResetWrittenCount();
        return TryWrite(page, pageCount, nesting) is { } finding ? WriteFault(finding) : _output.WrittenSpan;
    }

    public ReadOnlySpan<byte> WriteFault(string finding)
    {
        _output.ResetWrittenCount();
        Add((ulong)OutlineKind.Fault);
        Encoding.UTF8.GetBytes(finding, _output);
        return _output.WrittenSpan;
    }

    private string? TryWrite(ReadOnlySpan<byte> page, int pageCount, int nesting)
    {
        bool isLeaf = BinaryPrimitives.ReadUInt16LittleEndian(page[FlagsOffset..]) == LeafFlag;
        int count = BinaryPrimitives.ReadUInt16LittleEndian(page[CountOffset..]);
        int dataStart = HeaderBytes + (count * ElementBytes);
        if (dataStart > page.Length)
            return "the elements do not fit in the page";
        if (count == 0 && !isLeaf)
            return "the branch page has no children";
        Add((ulong)(isLeaf ? OutlineKind.Leaf : OutlineKind.Branch));
        Add((ulong)pageCount);
        Add((ulong)count);

        ReadOnlySpan<byte> before = default;
        long used = dataStart;
        for (int index = 0; index < count; index++)
        {
            int at = HeaderBytes + (index * ElementBytes);
            long begin = at + Number(page, at + (isLeaf ? LeafPosOffset : BranchPosOffset));
            long keyBytes = Number(page, at + (isLeaf ? LeafKeyBytesOffset : BranchKeyBytesOffset));
            long valueBytes = isLeaf ? Number(page, at + LeafValueBytesOffset) : 0;

            // Overlapping elements could make the work for one page exceed its size many times.
            used += keyBytes + valueBytes;
            if (begin < dataStart || begin + keyBytes + valueBytes > page.Length || used > page.Length)
                return $"element {index} points outside the page's data";
            ReadOnlySpan<byte> key = page.Slice((int)begin, (int)keyBytes);
            if (keyBytes > KeyBytesMax || before.SequenceCompareTo(key) >= 0)
                return $"the key of element {index} is empty, too long or out of order";
            AddKey(before, key);
            before = key;
            if (!isLeaf)
            {
                AddPage(ElementKind.Child, BinaryPrimitives.ReadUInt64LittleEndian(page[(at + BranchChildOffset)..]));
                continue;
            }

            ReadOnlySpan<byte> value = page.Slice((int)(begin + keyBytes), (int)valueBytes);
            if (TryAddValue(Number(page, at + LeafFlagsOffset), key, value, nesting) is { } finding)
                return $"element {index} {finding}";
        }

        return null;
    }

    private string? TryAddValue(long flags, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int nesting)
    {
        if (flags == 0)
        {
            Span<byte> reduced = stackalloc byte[PageScan.DigestBytesMax];
            AddBytes(ElementKind.Digest, reduced[..digest(key, value, reduced)]);
            return null;
        }

        if (flags != BucketFlag)
            return $"has unknown flags {flags:x}";
        if (value.Length < BucketHeaderBytes)
            return "has a truncated bucket header";
        if (BinaryPrimitives.ReadUInt64LittleEndian(value) is not 0 and var root)
        {
            AddPage(ElementKind.Bucket, root);
            return null;
        }

        ReadOnlySpan<byte> inline = value[BucketHeaderBytes..];
        if (inline.Length < HeaderBytes || BinaryPrimitives.ReadUInt16LittleEndian(inline[FlagsOffset..]) != LeafFlag)
            return "is an inline bucket without a leaf page";
        if (nesting >= NestingMax)
            return "is nested too deeply";
        AddBytes(ElementKind.Inline, (_inner ??= new OutlineWriter(digest)).Write(inline, 0, nesting + 1));
        return null;
    }

    private void AddKey(ReadOnlySpan<byte> before, ReadOnlySpan<byte> key)
    {
        int shared = before.CommonPrefixLength(key);
        ReadOnlySpan<byte> rest = key[shared..].TrimEnd((byte)0);
        Add((ulong)shared);
        Add((ulong)key.Length);
        Add((ulong)rest.Length);
        _output.Write(rest);
    }

    private void AddPage(ElementKind kind, ulong page)
    {
        Add((ulong)kind);
        Add(page);
    }

    private void AddBytes(ElementKind kind, ReadOnlySpan<byte> bytes)
    {
        Add((ulong)kind);
        Add((ulong)bytes.Length);
        _output.Write(bytes);
    }

    private void Add(ulong number) => _output.Advance(Varint.Write(_output.GetSpan(Varint.BytesMax), number));

    private static long Number(ReadOnlySpan<byte> page, int offset) =>
        BinaryPrimitives.ReadUInt32LittleEndian(page[offset..]);
}
