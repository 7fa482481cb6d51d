using System.Numerics;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace Kv.Files;

/// <summary>CRC-32 with Castagnoli's polynomial, as Go's <c>hash/crc32</c> computes it: <c>Append(Append(0, a), b)</c>
/// is the checksum of a followed by b, so a chain may be continued from its last value.</summary>
public static class Crc32C
{
    // The CRC instruction has a latency of three cycles and a throughput of one per cycle, so three blocks are
    // processed in parallel.
    private const int BlockBytes = 192;
    private const int ByteValues = 256;

    // What each byte of a checksum becomes after a block of zeros.
    private static readonly uint[] AfterBlock = TabulateAfterBlock();

    private interface IStep
    {
        static abstract ulong Add(ulong crc, ulong word);
    }

    public static uint Compute(ReadOnlySpan<byte> data) => Append(0, data);

    // Use the SSE 4.2 intrinsic directly: under native AOT, BitOperations checks the CPU's features for every word.
    public static uint Append(uint crc, ReadOnlySpan<byte> data) =>
        Sse42.X64.IsSupported ? Append<X64Step>(crc, data) : Append<AnyStep>(crc, data);

    private static uint Append<TStep>(uint crc, ReadOnlySpan<byte> data)
        where TStep : struct, IStep
    {
        crc = ~crc;
        for (; data.Length >= 3 * BlockBytes; data = data[(3 * BlockBytes)..])
            crc = AppendBlocks<TStep>(crc, data);
        for (; data.Length >= sizeof(ulong); data = data[sizeof(ulong)..])
            crc = (uint)TStep.Add(crc, MemoryMarshal.Read<ulong>(data));
        foreach (byte value in data)
            crc = BitOperations.Crc32C(crc, value);
        return ~crc;
    }

    private static uint AppendBlocks<TStep>(ulong first, ReadOnlySpan<byte> blocks)
        where TStep : struct, IStep
    {
        const int Words = BlockBytes / sizeof(ulong);
        ReadOnlySpan<ulong> words = MemoryMarshal.Cast<byte, ulong>(blocks)[..(3 * Words)];
        (ulong second, ulong third) = (0, 0);
        for (int at = 0; at < Words; at++)
        {
            first = TStep.Add(first, words[at]);
            second = TStep.Add(second, words[at + Words]);
            third = TStep.Add(third, words[at + (2 * Words)]);
        }

        return SkipBlock(SkipBlock((uint)first) ^ (uint)second) ^ (uint)third;
    }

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

    private readonly struct X64Step : IStep
    {
        public static ulong Add(ulong crc, ulong word) => Sse42.X64.Crc32(crc, word);
    }

    private readonly struct AnyStep : IStep
    {
        public static ulong Add(ulong crc, ulong word) => BitOperations.Crc32C((uint)crc, word);
    }
}
