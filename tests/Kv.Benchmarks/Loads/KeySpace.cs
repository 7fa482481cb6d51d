using System.Globalization;
using System.Text;
using Google.Protobuf;

namespace Kv.Benchmarks.Loads;

/// <summary>The keys of a run: a prefix followed by a fixed-width number. The value is random letters, generated once.
/// </summary>
public sealed class KeySpace(LoadOptions options)
{
    private const string Prefix = "bench/";

    private readonly ByteString _value = Letters(options.ValueBytes, options.Seed);
    private readonly string _format = "d" + Math.Max(1, options.KeyBytes - Prefix.Length);
    private readonly string _suffix = options.HasOwnPrefixes ? "/k" : "";
    private long _next;

    public ByteString Value => _value;

    /// <summary>The range that covers all keys.</summary>
    public static (ByteString Start, ByteString End) All =>
        (ByteString.CopyFromUtf8(Prefix), ByteString.CopyFromUtf8("bench0"));

    public ByteString Key(long number) =>
        ByteString.CopyFrom(Prefix + number.ToString(_format, CultureInfo.InvariantCulture) + _suffix, Encoding.ASCII);

    /// <summary>The next key number, sequential or random.</summary>
    public long Next(Random random) =>
        options.Sequential ? (Interlocked.Increment(ref _next) - 1) % options.Keys : random.Next(options.Keys);

    public ByteString NextValue(Random random) => options.ValueSpread == 0
        ? _value
        : UnsafeByteOperations.UnsafeWrap(_value.Memory[..^random.Next(options.ValueSpread + 1)]);

    private static ByteString Letters(int length, int seed)
    {
        var random = new Random(seed);
        byte[] letters = new byte[length];
        for (int index = 0; index < length; index++)
            letters[index] = (byte)('a' + random.Next(26));
        return UnsafeByteOperations.UnsafeWrap(letters);
    }
}
