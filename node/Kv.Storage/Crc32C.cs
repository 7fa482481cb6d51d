using System.Buffers.Binary;
using System.Numerics;

namespace Kv.Storage;

/// <summary>CRC-32 with Castagnoli's polynomial, as Go's <c>hash/crc32</c> computes it: <c>Append(Append(0, a), b)</c>
/// is the checksum of a followed by b, so a chain may be continued from its last value.</summary>
public static class Crc32C
{
    // The instruction takes three cycles, but one can start in each. So three blocks are summed side by side.
    private const int BlockBytes = 192;
    private const int ByteValues = 256;

    // What each byte of a checksum becomes after a block of zeros.
    private static readonly uint[] AfterBlock = TabulateAfterBlock();

    public static uint Compute(ReadOnlySpan<byte> data) => Append(0, data);

    public static uint Append(uint crc, ReadOnlySpan<byte> data)
    {
        crc = ~crc;
        for (; data.Length >= 3 * BlockBytes; data = data[(3 * BlockBytes)..])
            crc = AppendBlocks(crc, data[..(3 * BlockBytes)]);
        while (data.Length >= sizeof(ulong))
        {
            crc = BitOperations.Crc32C(crc, BinaryPrimitives.ReadUInt64LittleEndian(data));
            data = data[sizeof(ulong)..];
        }

        foreach (byte value in data)
            crc = BitOperations.Crc32C(crc, value);
        return ~crc;
    }

    private static uint AppendBlocks(uint first, ReadOnlySpan<byte> blocks)
    {
        (uint second, uint third) = (0, 0);
        for (int at = 0; at < BlockBytes; at += sizeof(ulong))
        {
            first = BitOperations.Crc32C(first, WordAt(blocks, at));
            second = BitOperations.Crc32C(second, WordAt(blocks, at + BlockBytes));
            third = BitOperations.Crc32C(third, WordAt(blocks, at + (2 * BlockBytes)));
        }

        return SkipBlock(SkipBlock(first) ^ second) ^ third;
    }

    private static ulong WordAt(ReadOnlySpan<byte> bytes, int at) =>
        BinaryPrimitives.ReadUInt64LittleEndian(bytes.Slice(at, sizeof(ulong)));

    private static uint SkipBlock(uint crc) =>
        AfterBlock[crc & 0xFF] ^ AfterBlock[ByteValues + ((crc >> 8) & 0xFF)]
        ^ AfterBlock[(2 * ByteValues) + ((crc >> 16) & 0xFF)] ^ AfterBlock[(3 * ByteValues) + (crc >> 24)];

    private static uint[] TabulateAfterBlock()
    {
        uint[] table = new uint[sizeof(uint) * ByteValues];
        for (int index = 0; index < table.Length; index++)
        {
            table[index] = (uint)(index % ByteValues) << (8 * (index / ByteValues));
            for (int at = 0; at < BlockBytes; at += sizeof(ulong))
                table[index] = BitOperations.Crc32C(table[index], 0UL);
        }

        return table;
    }
}
