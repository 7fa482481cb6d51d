using Kv.Memory;
using Kv.Wire;

namespace Kv.Store.Leases;

/// <summary>Encodes a LeaseTimeToLiveResponse piece by piece. It shares the keys with the lease store.</summary>
/// <param name="head">The encoded fields that come before the keys.</param>
public sealed class LeaseKeyList(byte[] head, byte[][] keys) : IByteSource
{
    /// <summary>The memory that listing one key takes.</summary>
    public const int KeyBytes = 8;

    private const int KeysField = 5;

    // Part 0 is the head. Each key has two parts: its tag and length, and its bytes.
    private int _part;
    private int _offset;

    public long EncodedBytes { get; } = head.Length + SizeOf(keys);

    public static long SizeOf(byte[][] keys)
    {
        long bytes = 0;
        foreach (byte[] key in keys)
            bytes += ProtoWriter.SizeOfMessage(key.Length);
        return bytes;
    }

    public int CopyTo(Span<byte> destination)
    {
        Span<byte> room = destination;
        Span<byte> prefix = stackalloc byte[ProtoWriter.FieldBytesMax];
        for (; _part <= 2 * keys.Length; _part++)
        {
            scoped ReadOnlySpan<byte> part = _part == 0 ? head : keys[(_part - 1) / 2];
            if (_part % 2 == 1)
            {
                var writer = new ProtoWriter(prefix);
                writer.Begin(KeysField, part.Length);
                part = writer.WrittenSpan;
            }

            if (!ByteSources.TryCopy(part, ref _offset, ref room))
                break;
        }

        return destination.Length - room.Length;
    }
}
