using System.Buffers.Binary;
using System.Collections;
using Kv.Files.Pages;
using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Scan;

/// <summary>Verifies a database file that is streamed once, in order, without storing it.
/// <para>Which pages are in use is known only at the end, when the whole tree has been seen. So every page that starts
/// with its own ID is reduced to an outline of about 20 bytes per element, even if it is free or lies inside another
/// page. <see cref="ScannedTree"/> then follows the outlines from the root.</para>
/// <para>Damage is reported as <see cref="CorruptDataException"/>.</para></summary>
/// <param name="name">The file's name in error messages.</param>
public sealed class PageScan(string name, ScanLog log, ValueDigest digest)
{
    public const int DigestBytesMax = 32;

    /// <summary>A page and its overflow pages must be in memory together. They hold only a few values.</summary>
    private const int RunBytesMax = 256 << 20;

    private readonly OutlineWriter _writer = new(digest);
    private readonly OutlineStore _outlines = new(log);
    private byte[] _window = new byte[256 << 10];
    private int _start; // where the next page begins in the window
    private int _end;
    private Meta _meta;
    private BitArray? _unused; // the pages of the free list, and those that it lists

    private ulong NextPage => (ulong)_outlines.PageCount;

    private bool IsComplete => NextPage >= FirstDataPage && NextPage >= _meta.HighWater;

    /// <summary>Takes the next bytes. Bytes after the last page are ignored.</summary>
    public void Append(ReadOnlySpan<byte> bytes)
    {
        if (IsComplete)
            return;
        MakeRoom(bytes.Length);
        bytes.CopyTo(_window.AsSpan(_end));
        _end += bytes.Length;
        while (!IsComplete && TryScan(_window.AsSpan(_start.._end), out ReadOnlySpan<byte> outline))
        {
            _outlines.Add(outline);
            _start += _meta.PageSize;
        }
    }

    /// <summary>Checks the tree, after the whole file has been appended.</summary>
    public ScannedTree Finish()
    {
        if (!IsComplete)
            Damaged(NextPage, "the file is truncated");
        _window = [];
        _outlines.Complete();
        return ScannedTree.Check(name, _meta.Root, _outlines, log, _unused);
    }

    private void MakeRoom(int bytes)
    {
        if (_end + bytes <= _window.Length)
            return;
        int held = _end - _start;
        byte[] target = held + bytes <= _window.Length * 3L / 4 ? _window : new byte[(held + bytes) * 3L / 2];
        _window.AsSpan(_start, held).CopyTo(target);
        (_window, _start, _end) = (target, 0, held);
    }

    /// <summary>Returns false if more bytes are needed.</summary>
    private bool TryScan(ReadOnlySpan<byte> bytes, out ReadOnlySpan<byte> outline)
    {
        outline = [];
        if (NextPage < FirstDataPage)
            return TryReadMeta(bytes);
        if (bytes.Length < _meta.PageSize)
            return false;

        int flags = BinaryPrimitives.ReadUInt16LittleEndian(bytes[FlagsOffset..]);
        ulong pages = BinaryPrimitives.ReadUInt32LittleEndian(bytes[OverflowOffset..]) + 1UL;
        bool isPlausible =
            BinaryPrimitives.ReadUInt64LittleEndian(bytes) == NextPage && pages <= _meta.HighWater - NextPage;
        bool isFreeList = NextPage == _meta.FreeList.Value;
        ulong length = pages * (ulong)_meta.PageSize;
        if (isFreeList && (!isPlausible || flags != FreeListFlag || length > RunBytesMax))
            Damaged(NextPage, "the page should hold the free list, but has an invalid header");
        if (!isFreeList && (!isPlausible || flags is not (LeafFlag or BranchFlag)))
            return true;
        if (length > RunBytesMax)
            outline = _writer.WriteFault($"the page is larger than {RunBytesMax >> 20} MiB");
        else if ((ulong)bytes.Length < length)
            return false;
        else if (isFreeList)
            ReadFreeList(bytes[..(int)length], (int)pages);
        else
            outline = _writer.Write(bytes[..(int)length], (int)pages);
        return true;
    }

    private bool TryReadMeta(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < Meta.Bytes)
            return false;
        bool isValid = Meta.TryRead(bytes, out Meta meta) && (NextPage == 0 || meta.PageSize == _meta.PageSize)
            && BinaryPrimitives.ReadUInt16LittleEndian(bytes[FlagsOffset..]) == MetaFlag;
        if (!isValid)
            Damaged(NextPage, "the meta page is invalid");
        if (bytes.Length < meta.PageSize)
            return false;
        if (NextPage == 0 || meta.TransactionId > _meta.TransactionId)
            _meta = meta;
        bool hasFreeList = _meta.FreeList != PageId.None;
        if (NextPage > 0 && (_meta.HighWater > int.MaxValue
            || (hasFreeList && (_meta.FreeList.Value < FirstDataPage || _meta.FreeList.Value >= _meta.HighWater))))
        {
            Damaged(NextPage, "the high water mark or the free list page is out of range");
        }

        return true;
    }

    private void ReadFreeList(ReadOnlySpan<byte> page, int pageCount)
    {
        _unused = new BitArray((int)_meta.HighWater);
        for (int own = 0; own < pageCount; own++)
            _unused[(int)NextPage + own] = true;
        ulong count = BinaryPrimitives.ReadUInt16LittleEndian(page[CountOffset..]);
        ReadOnlySpan<byte> ids = page[HeaderBytes..];
        if (count == CountElsewhere)
        {
            count = BinaryPrimitives.ReadUInt64LittleEndian(ids);
            ids = ids[sizeof(ulong)..];
        }

        if (count > (ulong)ids.Length / sizeof(ulong))
            Damaged(NextPage, $"the free list claims {count} entries, more than fit in its pages");
        ulong last = FirstDataPage - 1;
        for (int index = 0; index < (int)count; index++)
        {
            ulong free = BinaryPrimitives.ReadUInt64LittleEndian(ids[(index * sizeof(ulong))..]);
            if (free <= last || free >= _meta.HighWater || _unused[(int)free])
                Damaged(NextPage, $"page {free} in the free list is out of order or out of range");
            _unused[(int)free] = true;
            last = free;
        }
    }

    private void Damaged(ulong page, string finding) =>
        CorruptDataException.Throw(DamagedPart.Other, $"{name}, page {page}", finding);
}
