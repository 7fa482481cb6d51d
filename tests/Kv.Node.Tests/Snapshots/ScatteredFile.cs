using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Files.Scan;
using Kv.Store;
using static Kv.Files.Pages.PageLayout;

namespace Kv.Node.Tests.Snapshots;

/// <summary>Generates a database of any size without storing it. Its leaves are scattered, as in an aged store. The
/// first half of the rows is compacted, and the second half replaces every other one of them.</summary>
internal sealed class ScatteredFile(int leafCount, int valueBytes)
{
    private const int PageBytes = 4096;
    private const int Fanout = 100;
    private const long Stride = 15_485_863; // a prime
    private const long RootPage = 2;
    private const long MetaBucketPage = 3;
    private const long FirstLeaf = 4;

    private readonly byte[] _page = new byte[PageBytes];
    private readonly byte[] _key = new byte[Revision.EncodedBytes];

    // A KeyValue with a key of eight bytes.
    private readonly byte[] _value =
        [0x0A, 8, .. new byte[8], 0x2A, .. TwoByteVarint(valueBytes), .. new byte[valueBytes]];

    private int _element;
    private int _data;

    private int LeafRows => (PageBytes - HeaderBytes) / (ElementBytes + _key.Length + _value.Length);

    private long RowCount => (long)leafCount * LeafRows;

    private long Compacted => RowCount / 2;

    public KeyValueHash ComputeHash()
    {
        uint hash = Crc32C.Compute("key"u8);
        for (long row = 1; row <= RowCount; row++)
        {
            if (row > Compacted || row % 2 == 1)
                hash = Crc32C.Append(Crc32C.Append(hash, KeyOf(row)), ValueOf(row));
        }

        return new KeyValueHash(hash, Compacted, RowCount);
    }

    public void AppendTo(PageScan scan)
    {
        List<long> levels = [leafCount];
        while (levels[^1] > 1)
            levels.Add((levels[^1] + Fanout - 1) / Fanout);
        AppendStart(scan, pageCount: FirstLeaf + levels.Sum());

        long inverse = 1;
        while (inverse * Stride % leafCount != 1)
            inverse++;
        long page = FirstLeaf;
        for (long place = 0; place < leafCount; place++)
        {
            Begin(page++, LeafFlag, LeafRows);
            long first = (place * inverse % leafCount * LeafRows) + 1;
            for (long row = first; row < first + LeafRows; row++)
                AddLeaf(KeyOf(row), ValueOf(row));
            scan.Append(_page);
        }

        long rowsPerChild = LeafRows;
        foreach (long children in levels.SkipLast(1))
        {
            long below = page - children;
            for (long first = 0; first < children; first += Fanout)
            {
                int count = (int)Math.Min(Fanout, children - first);
                Begin(page++, BranchFlag, count);
                for (long child = first; child < first + count; child++)
                {
                    long place = below == FirstLeaf ? child * Stride % leafCount : child;
                    AddChild(KeyOf((child * rowsPerChild) + 1), below + place);
                }

                scan.Append(_page);
            }

            rowsPerChild *= Fanout;
        }
    }

    private static byte[] TwoByteVarint(int number) => [(byte)((number & 127) | 128), (byte)(number >> 7)];

    private void AppendStart(PageScan scan, long pageCount)
    {
        for (int slot = 0; slot < 2; slot++)
        {
            new Meta(PageBytes, new PageId(RootPage), 0, PageId.None, (ulong)pageCount, 1).Write(_page, slot);
            scan.Append(_page);
        }

        Begin(RootPage, LeafFlag, 2);
        AddLeaf("key"u8, [.. BitConverter.GetBytes(pageCount - 1), .. new byte[8]], BucketFlag);
        AddLeaf("meta"u8, [.. BitConverter.GetBytes(MetaBucketPage), .. new byte[8]], BucketFlag);
        scan.Append(_page);
        Begin(MetaBucketPage, LeafFlag, 1);
        AddLeaf(MetaKeys.FinishedCompaction, KeyOf(Compacted));
        scan.Append(_page);
    }

    private byte[] KeyOf(long row)
    {
        new Revision(row, 0).Encode(_key, isDelete: false);
        return _key;
    }

    private byte[] ValueOf(long row)
    {
        BinaryPrimitives.WriteInt64BigEndian(_value.AsSpan(2), row > Compacted ? 2 * (row - Compacted) : row);
        return _value;
    }

    private void Begin(long page, ushort flags, int count)
    {
        BinaryPrimitives.WriteInt64LittleEndian(_page, page);
        BinaryPrimitives.WriteUInt16LittleEndian(_page.AsSpan(FlagsOffset), flags);
        BinaryPrimitives.WriteUInt16LittleEndian(_page.AsSpan(CountOffset), (ushort)count);
        (_element, _data) = (HeaderBytes, HeaderBytes + (count * ElementBytes));
    }

    private void AddLeaf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, uint flags = 0) =>
        Add([(int)flags, _data - _element, key.Length, value.Length], key, value);

    private void AddChild(ReadOnlySpan<byte> key, long page) =>
        Add([_data - _element, key.Length, (int)page, 0], key, []);

    private void Add(ReadOnlySpan<int> element, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        MemoryMarshal.AsBytes(element).CopyTo(_page.AsSpan(_element));
        key.CopyTo(_page.AsSpan(_data));
        value.CopyTo(_page.AsSpan(_data + key.Length));
        (_element, _data) = (_element + ElementBytes, _data + key.Length + value.Length);
    }
}
