using System.Buffers;
using System.Buffers.Binary;
using Kv.Wire;

namespace Kv.Store;

/// <summary>The format in which <see cref="RowSummary"/>s in revision order take about eight bytes each.
/// <code>
/// | main - the previous main, varint | sub, varint | 2 * bytes + is a tombstone, varint | checksum, 4 |
/// </code></summary>
internal static class RowPacking
{
    private const int RowBytesMax = (3 * Varint.BytesMax) + sizeof(uint);

    /// <summary>Packs rows into an array from <see cref="ArrayPool{T}.Shared"/>, which the caller must return.
    /// </summary>
    public static byte[] PackIntoRented(ReadOnlySpan<RowSummary> rows, out int length)
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(rows.Length * RowBytesMax);
        length = 0;
        long previousMain = 0;
        foreach (RowSummary row in rows)
        {
            length += Varint.Write(buffer.AsSpan(length), (ulong)(row.Id.Main - previousMain));
            length += Varint.Write(buffer.AsSpan(length), (ulong)row.Id.Sub);
            length += Varint.Write(buffer.AsSpan(length), (2 * (ulong)row.Bytes) + (row.IsDelete ? 1UL : 0));
            BinaryPrimitives.WriteUInt32LittleEndian(buffer.AsSpan(length), row.Id.Checksum);
            length += sizeof(uint);
            previousMain = row.Id.Main;
        }

        return buffer;
    }

    /// <summary>Reads the row at <paramref name="offset"/>, and moves the offset behind it.</summary>
    public static RowSummary Unpack(ReadOnlySpan<byte> packed, ref int offset, long previousMain)
    {
        offset += Varint.Read(packed[offset..], out ulong distance);
        offset += Varint.Read(packed[offset..], out ulong sub);
        offset += Varint.Read(packed[offset..], out ulong sizeAndKind);
        uint checksum = BinaryPrimitives.ReadUInt32LittleEndian(packed[offset..]);
        offset += sizeof(uint);
        var id = new RowId(previousMain + (long)distance, (int)sub, checksum);
        return new RowSummary(id, IsDelete: sizeAndKind % 2 == 1, (int)(sizeAndKind / 2));
    }
}
