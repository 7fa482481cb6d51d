using System.Buffers;
using System.Buffers.Binary;

namespace Kv.Files.Scan;

/// <summary>Keeps the outlines of a file's pages, with two bytes of memory for each page.
/// <para>Outlines arrive in the order of the file, but are read in the order of their keys. So each run of consecutive
/// pages is sorted by key, and is stored in blocks. A walk of the tree then reads the blocks of every run in order,
/// instead of seeking for each page.</para>
/// <code>
/// block   | page, 4 | length, 4 | outline | page, 4 | ...
/// </code></summary>
internal sealed class OutlineStore(ScanLog log)
{
    private const int RunBytesMax = 8 << 20;
    private const int RunPagesMax = 1 << 16;
    private const int BlockBytes = 16 << 10;
    private const int HeaderBytes = 2 * sizeof(int);

    private readonly List<Run> _runs = [];
    private readonly List<int> _runEnds = [];
    private List<Unsorted> _unsorted = [];
    private ArrayBufferWriter<byte> _records = new(BlockBytes);

    public int PageCount { get; private set; }

    private int RunStart => _runEnds.Count > 0 ? _runEnds[^1] : 0;

    /// <param name="outline">That of the next page; empty if it has none.</param>
    public void Add(ReadOnlySpan<byte> outline)
    {
        int length = HeaderBytes + outline.Length;
        if (_records.WrittenCount + length > RunBytesMax || PageCount - RunStart == RunPagesMax)
            StoreRun();
        int page = PageCount++;
        if (outline.IsEmpty)
            return;

        _unsorted.Add(new Unsorted(OrderOf(outline), page, _records.WrittenCount, length));
        Span<byte> record = _records.GetSpan(length);
        BinaryPrimitives.WriteInt32LittleEndian(record, page);
        BinaryPrimitives.WriteInt32LittleEndian(record[sizeof(int)..], outline.Length);
        outline.CopyTo(record[HeaderBytes..]);
        _records.Advance(length);
    }

    /// <summary>Call it after the last page, and before the first read.</summary>
    public void Complete()
    {
        StoreRun();
        (_unsorted, _records) = ([], new());
    }

    /// <returns>Empty if the page has no outline, or is out of range.</returns>
    public byte[] Read(ulong page)
    {
        if (page >= (ulong)PageCount)
            return [];
        int found = _runEnds.BinarySearch((int)page + 1);
        return _runs[found < 0 ? ~found : found].Read(log, (int)page);
    }

    // A row's key begins with its revision. The order affects only the speed.
    private static ulong OrderOf(ReadOnlySpan<byte> outline)
    {
        var reader = new OutlineReader(outline);
        return reader.MoveNext() && BinaryPrimitives.TryReadUInt64BigEndian(reader.Key, out ulong start) ? start : 0;
    }

    private void StoreRun()
    {
        if (PageCount == RunStart)
            return;
        ushort[] blockOfPage = new ushort[PageCount - RunStart];
        List<ScanRecord> blocks = [];
        var block = new ArrayBufferWriter<byte>(BlockBytes);
        _unsorted.Sort((one, other) =>
            one.Order == other.Order ? one.Page - other.Page : one.Order.CompareTo(other.Order));
        foreach (Unsorted record in _unsorted)
        {
            if (block.WrittenCount + record.Length > BlockBytes)
            {
                blocks.Add(log.Append(block.WrittenSpan));
                block.ResetWrittenCount();
            }

            block.Write(_records.WrittenSpan.Slice(record.Start, record.Length));
            blockOfPage[record.Page - RunStart] = (ushort)(blocks.Count + 1);
        }

        blocks.Add(log.Append(block.WrittenSpan));
        _runs.Add(new Run(RunStart, blockOfPage, [.. blocks]));
        _runEnds.Add(PageCount);
        _unsorted.Clear();
        _records.ResetWrittenCount();
    }

    private readonly record struct Unsorted(ulong Order, int Page, int Start, int Length);

    /// <param name="blockOfPage">Counts from 1; 0 for a page without an outline.</param>
    private sealed class Run(int firstPage, ushort[] blockOfPage, ScanRecord[] blocks)
    {
        private byte[]? _buffer;
        private ReadOnlyMemory<byte> _block;
        private int _blockNumber;
        private int _position;

        public byte[] Read(ScanLog log, int page)
        {
            int number = blockOfPage[page - firstPage];
            if (number == 0)
                return [];
            if (number != _blockNumber)
            {
                _block = log.Read(blocks[number - 1], _buffer ??= new byte[BlockBytes]);
                (_blockNumber, _position) = (number, 0);
            }

            // The search continues after the last match, because the next record is usually the wanted one.
            for (int searched = 0; searched < _block.Length;)
            {
                ReadOnlySpan<byte> record = _block.Span[_position..];
                int length = HeaderBytes + BinaryPrimitives.ReadInt32LittleEndian(record[sizeof(int)..]);
                _position = (_position + length) % _block.Length;
                searched += length;
                if (BinaryPrimitives.ReadInt32LittleEndian(record) == page)
                    return record[HeaderBytes..length].ToArray();
            }

            throw new IOException($"the scratch file has lost the notes on page {page}");
        }
    }
}
