using Kv.Files;

namespace Kv.Store;

/// <summary>The checksum over rows that members compare: CRC-32C over the bucket's name, then key and value of each
/// row.</summary>
internal static class RowHash
{
    public static uint OfNoRows { get; } = Crc32C.Compute(StoreBuckets.Name(StoreBucket.Key));

    /// <summary>The checksum of one row, which <see cref="Crc32C.Join"/> can add to the hash.</summary>
    public static uint ChecksumOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        Crc32C.Append(Crc32C.Compute(key), value);
}
