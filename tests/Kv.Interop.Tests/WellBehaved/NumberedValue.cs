using System.Buffers.Binary;
using Google.Protobuf;

namespace Kv.Interop.Tests.WellBehaved;

/// <summary>Values that a reader can check without keeping a copy: a number, followed by noise that the number selects.
/// </summary>
public static class NumberedValue
{
    private const int BytesMax = 1 << 20;
    private const int OffsetCount = 65_521;

    private static readonly byte[] Noise = MakeNoise();

    public static ByteString Of(long number, int length)
    {
        byte[] value = new byte[length];
        BinaryPrimitives.WriteInt64BigEndian(value, number);
        NoiseOf(number, length).CopyTo(value.AsSpan(sizeof(long)));
        return UnsafeByteOperations.UnsafeWrap(value);
    }

    /// <summary>Checks every byte of a value, and returns its number.</summary>
    public static long Check(ByteString value, int length)
    {
        Assert.Equal(length, value.Length);
        long number = BinaryPrimitives.ReadInt64BigEndian(value.Span);
        Assert.True(value.Span[sizeof(long)..].SequenceEqual(NoiseOf(number, length)), $"Value {number} is damaged.");
        return number;
    }

    private static ReadOnlySpan<byte> NoiseOf(long number, int length) =>
        Noise.AsSpan((int)(number % OffsetCount), length - sizeof(long));

    private static byte[] MakeNoise()
    {
        byte[] noise = new byte[BytesMax + OffsetCount];
        new Random(1).NextBytes(noise);
        return noise;
    }
}
