using System.Text;
using Google.Protobuf;

namespace Kv.Interop.Tests.Differential;

/// <summary>Draws the keys, ranges, values and lease IDs of one run. They come from small sets, so that operations
/// often meet the results of earlier ones.</summary>
internal sealed class KeySpace(Random random, int keyCount)
{
    /// <summary>As a range's key, this is the lowest key. As its end, it means that the range has no end.</summary>
    public static readonly ByteString Unbounded = ByteString.CopyFrom(0);

    public static readonly long[] Leases = [1, 2, 3, 4, 255, 256, 1L << 40, long.MaxValue];

    private static readonly string[] Suffixes = ["", "\0", "", "/a/b", "\u00ff", "", new('x', 200), ""];

    public ByteString NextKey() => KeyAt(random.Next(keyCount));

    /// <summary>A single key, or a range of a few keys. Some of the ranges are empty or reversed.</summary>
    public (ByteString Key, ByteString End) NextNarrowRange(int widthMax)
    {
        int first = random.Next(keyCount);
        return random.Next(10) switch
        {
            < 4 => (KeyAt(first), ByteString.Empty),
            < 9 => (KeyAt(first), KeyAt(first + random.Next(1, widthMax + 1))),
            _ => (KeyAt(first), KeyAt(Math.Max(0, first - random.Next(2)))),
        };
    }

    /// <summary>A range that can have all keys.</summary>
    public (ByteString Key, ByteString End) NextWideRange() => random.Next(3) switch
    {
        0 => (Unbounded, Unbounded),
        1 => (NextKey(), Unbounded),
        _ => (Bytes("k"), NextKey()),
    };

    /// <summary>Most values are one of a few letters, which a comparison can match. A few fill several pages.</summary>
    public ByteString NextValue() => random.Next(1000) switch
    {
        < 700 => NextShortValue(),
        < 990 => NextRandomValue(random.Next(200)),
        < 999 => NextRandomValue(random.Next(5000)),
        _ => NextRandomValue(random.Next(40_000)),
    };

    public ByteString NextShortValue() => Bytes(random.Pick("", "a", "b", "ab"));

    public long NextLease() => random.Pick(Leases);

    private static ByteString KeyAt(int index) => Bytes($"k{index:D4}{Suffixes[index % Suffixes.Length]}");

    private static ByteString Bytes(string text) => ByteString.CopyFrom(text, Encoding.Latin1);

    private ByteString NextRandomValue(int length)
    {
        byte[] value = new byte[length];
        random.NextBytes(value);
        return ByteString.CopyFrom(value);
    }
}
