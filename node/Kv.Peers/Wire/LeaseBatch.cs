using System.Buffers.Binary;

namespace Kv.Peers.Wire;

/// <summary>Several lease renewals in one request, which etcd lacks. The request has the IDs. The response has the TTLs
/// in the same order, with 0 for a lease that was not renewed. Each number has eight bytes, big-endian.</summary>
internal static class LeaseBatch
{
    public const string Path = "/leases/batch";

    public static byte[] Encode(long[] numbers)
    {
        byte[] body = new byte[numbers.Length * sizeof(long)];
        for (int at = 0; at < numbers.Length; at++)
            BinaryPrimitives.WriteInt64BigEndian(body.AsSpan(at * sizeof(long)), numbers[at]);
        return body;
    }

    /// <summary>Returns null if the body is malformed.</summary>
    public static long[]? Decode(byte[] body)
    {
        if (body.Length % sizeof(long) != 0)
            return null;
        long[] numbers = new long[body.Length / sizeof(long)];
        for (int at = 0; at < numbers.Length; at++)
            numbers[at] = BinaryPrimitives.ReadInt64BigEndian(body.AsSpan(at * sizeof(long)));
        return numbers;
    }
}
