using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace Kv.Files;

/// <summary>CRC-32 with Castagnoli's polynomial, as Go's <c>hash/crc32</c> computes it: <c>Append(Append(0, a), b)</c>
/// is the checksum of a followed by b, so a chain may be continued from its last value.
/// <para>The CRC instruction has a latency of three cycles and a throughput of one per cycle. So the data is cut into
/// three equal blocks, which are processed in parallel. A multiplication moves a block's checksum past the later
/// blocks.</para></summary>
public static unsafe class Crc32C
{
    private const int BlockWordsMin = 8;
    private const int BlockWordsMax = 512;

    // Element n moves a checksum past n + 1 words. It is x^(64n + 31), and reducing the product adds the other 33.
    private static readonly uint[] Factors = TabulateFactors();

    // Element 256p + d moves a checksum past d * 256^p bytes.
    private static readonly uint[] LengthFactors = TabulateLengthFactors();

    private interface IProcessor
    {
        static abstract ulong Add(ulong crc, ulong word);

        static abstract uint Add(uint crc, byte value);

        /// <summary>Multiplies two numbers of 32 bits without carries.</summary>
        static abstract ulong Multiply(ulong left, ulong right);
    }

    public static uint Compute(ReadOnlySpan<byte> data) => Append(0, data);

    // Use the intrinsics directly: under native AOT, BitOperations checks the CPU's features for every word.
    public static uint Append(uint crc, ReadOnlySpan<byte> data) =>
        Sse42.X64.IsSupported && Pclmulqdq.IsSupported ? Append<X64>(crc, data, Factors) : AppendPortably(crc, data);

    /// <summary>Returns the checksum of two consecutive pieces, from their own checksums. Appending n bytes multiplies
    /// the first checksum by x^(8n), modulo the polynomial.</summary>
    public static uint Join(uint first, uint second, long secondBytes)
    {
        for (int place = 0; secondBytes != 0; place++, secondBytes >>= 8)
            first = Multiply(first, LengthFactors[(place << 8) + (secondBytes & 0xFF)]);
        return first ^ second;
    }

    internal static uint AppendPortably(uint crc, ReadOnlySpan<byte> data) => Append<Portable>(crc, data, Factors);

    // The table is a parameter. Reading the field here may call its initializer, and for that call the compiler would
    // keep the loop's checksums on the stack, at half the speed.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static uint Append<T>(uint crc, ReadOnlySpan<byte> data, uint[] factors)
        where T : struct, IProcessor
    {
        fixed (byte* start = data)
        {
            unchecked
            {
                ulong first = ~crc;
                ulong* at = (ulong*)start;
                nuint words = (uint)data.Length / sizeof(ulong);
                while (words >= 3 * BlockWordsMin)
                {
                    nuint block = Math.Min(words / 3, BlockWordsMax);
                    nuint twoBlocks = 2 * block;
                    (ulong second, ulong third) = (0, 0);
                    for (ulong* end = at + block; at < end; at++)
                    {
                        first = T.Add(first, *at);
                        second = T.Add(second, at[block]);
                        third = T.Add(third, at[twoBlocks]);
                    }

                    ulong moved = T.Multiply(first, factors[twoBlocks - 1]) ^ T.Multiply(second, factors[block - 1]);
                    first = T.Add(0UL, moved) ^ third;
                    at += twoBlocks;
                    words -= 3 * block;
                }

                for (; words > 0; words--)
                    first = T.Add(first, *at++);
                crc = (uint)first;
                for (byte* rest = (byte*)at; rest < start + data.Length; rest++)
                    crc = T.Add(crc, *rest);
                return ~crc;
            }
        }
    }

    private static uint[] TabulateFactors()
    {
        uint[] factors = new uint[2 * BlockWordsMax];
        factors[0] = 1; // bit 0 is x^31
        for (int index = 1; index < factors.Length; index++)
            factors[index] = BitOperations.Crc32C(factors[index - 1], 0UL);
        return factors;
    }

    private static uint[] TabulateLengthFactors()
    {
        const uint One = 1u << 31;
        uint[] factors = new uint[sizeof(long) << 8];
        uint step = One >> 8;
        for (int place = 0; place < sizeof(long); place++)
        {
            uint factor = One;
            for (int digit = 0; digit <= byte.MaxValue; digit++)
            {
                factors[(place << 8) + digit] = factor;
                factor = Multiply(factor, step);
            }

            step = factor;
        }

        return factors;
    }

    private static uint Multiply(uint left, uint right) =>
        Sse42.X64.IsSupported && Pclmulqdq.IsSupported ? Multiply<X64>(left, right) : Multiply<Portable>(left, right);

    // The product's low half holds the powers from x^32 up, which the CRC instruction reduces.
    private static uint Multiply<T>(uint left, uint right)
        where T : struct, IProcessor
    {
        ulong product = T.Multiply(left, right) << 1;
        return (uint)(T.Add(0UL, product << 32) ^ (product >> 32));
    }

    private readonly struct X64 : IProcessor
    {
        public static ulong Add(ulong crc, ulong word) => Sse42.X64.Crc32(crc, word);

        public static uint Add(uint crc, byte value) => Sse42.Crc32(crc, value);

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public static ulong Multiply(ulong left, ulong right) =>
            Pclmulqdq.CarrylessMultiply(Vector128.CreateScalar(left), Vector128.CreateScalar(right), 0).ToScalar();
    }

    private readonly struct Portable : IProcessor
    {
        public static ulong Add(ulong crc, ulong word) => BitOperations.Crc32C(unchecked((uint)crc), word);

        public static uint Add(uint crc, byte value) => BitOperations.Crc32C(crc, value);

        // Each part has only every fourth bit, so the carries of an ordinary product fall into bits that are masked.
        public static ulong Multiply(ulong left, ulong right)
        {
            const ulong Bits = 0x1111_1111_1111_1111;
            var (l0, l1, l2, l3) = (left & Bits, left & (Bits << 1), left & (Bits << 2), left & (Bits << 3));
            var (r0, r1, r2, r3) = (right & Bits, right & (Bits << 1), right & (Bits << 2), right & (Bits << 3));
            return unchecked((((l0 * r0) ^ (l1 * r3) ^ (l2 * r2) ^ (l3 * r1)) & Bits)
                | (((l0 * r1) ^ (l1 * r0) ^ (l2 * r3) ^ (l3 * r2)) & (Bits << 1))
                | (((l0 * r2) ^ (l1 * r1) ^ (l2 * r0) ^ (l3 * r3)) & (Bits << 2))
                | (((l0 * r3) ^ (l1 * r2) ^ (l2 * r1) ^ (l3 * r0)) & (Bits << 3)));
        }
    }
}
