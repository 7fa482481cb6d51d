using System.Buffers;
using System.Buffers.Binary;
using Kv.Files;
using Kv.Wire;

namespace Kv.Store;

/// <summary>One or more <see cref="RowSummary"/>s in revision order, packed into about eight bytes each. Immutable.
/// <code>
/// | main - the previous main, varint | sub, varint | 2 * bytes + is a tombstone, varint | checksum, 4 |
/// </code></summary>
internal sealed class RowBlock
{
    private const int RowBytesMax = (3 * Varint.BytesMax) + sizeof(uint);

    private readonly byte[] _packed;
    private readonly uint _crc;
    private readonly long _crcBytes;

    public RowBlock(ReadOnlySpan<RowSummary> rows)
    {
        (Count, Last) = (rows.Length, rows[^1].Revision);
        byte[] buffer = ArrayPool<byte>.Shared.Rent(rows.Length * RowBytesMax);
        int length = 0;
        long previous = 0;
        foreach (RowSummary row in rows)
        {
            length += Varint.Write(buffer.AsSpan(length), (ulong)(row.Id.Main - previous));
            length += Varint.Write(buffer.AsSpan(length), (ulong)row.Id.Sub);
            length += Varint.Write(buffer.AsSpan(length), (2 * (ulong)row.Bytes) + (row.IsDelete ? 1UL : 0));
            BinaryPrimitives.WriteUInt32LittleEndian(buffer.AsSpan(length), row.Id.Checksum);
            length += sizeof(uint);
            previous = row.Id.Main;

            _crc = row.AppendTo(_crc);
            _crcBytes += (long)row.KeyBytes + row.Bytes;
        }

        _packed = buffer[..length];
        ArrayPool<byte>.Shared.Return(buffer);
    }

    public int Count { get; }

    public Revision Last { get; }

    /// <summary>Continues a CRC with all rows at once.</summary>
    public uint AppendTo(uint crc) => Crc32C.Join(crc, _crc, _crcBytes);

    public IEnumerable<RowSummary> Read()
    {
        RowSummary row = default;
        for (int offset = 0; offset < _packed.Length;)
        {
            row = Unpack(ref offset, previous: row.Id.Main);
            yield return row;
        }
    }

    private RowSummary Unpack(ref int offset, long previous)
    {
        offset += Varint.Read(_packed.AsSpan(offset), out ulong distance);
        offset += Varint.Read(_packed.AsSpan(offset), out ulong sub);
        offset += Varint.Read(_packed.AsSpan(offset), out ulong sizeAndKind);
        uint checksum = BinaryPrimitives.ReadUInt32LittleEndian(_packed.AsSpan(offset));
        offset += sizeof(uint);
        var id = new RowId(previous + (long)distance, (int)sub, checksum);
        return new RowSummary(id, IsDelete: sizeAndKind % 2 == 1, (int)(sizeAndKind / 2));
    }
}
