namespace Kv.Files.Pages;

/// <summary>The checksum of a database file's rows. It is a sum with one term for each row of the root and of the
/// top-level buckets, so a commit adjusts it without reading the rest. A term is added from the bytes that are written,
/// and subtracted from the bytes that are found. So the sum stays wrong after a damaged row is deleted, unless the
/// caller remembers the row's term (<see cref="WriteTransaction.CorrectRowSum"/>).
/// <para>It is kept in the meta page, as the root bucket's sequence number, which etcd copies but never uses:</para>
/// <code>
/// 63                               32 31        0
/// | transaction ID XOR 0x6B760001     | the sum |
/// </code>
/// Any other program's commit changes the ID and not this number. The checksum is then unknown, not wrong.</summary>
public static class RowChecksum
{
    private const uint Format = 0x6B76_0001;
    private const uint Mixer = 0x9E37_79B1;
    private const uint MixerInverse = 0x0E8B_2F51;

    internal static ulong Encode(uint? sum, ulong transactionId) =>
        sum is { } known ? ((ulong)StampOf(transactionId) << 32) | known : 0;

    internal static uint? Decode(ulong sequence, ulong transactionId) =>
        sequence != 0 && sequence >> 32 == StampOf(transactionId) ? unchecked((uint)sequence) : null;

    /// <param name="bucket">Empty for the root.</param>
    public static uint SeedOf(ReadOnlySpan<byte> bucket) => Crc32C.Compute(bucket);

    /// <summary>A row that holds a bucket counts without its value, which changes whenever a page moves.</summary>
    public static uint TermOf(uint seed, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isBucket)
    {
        unchecked
        {
            uint crc = Crc32C.Append(seed ^ (uint)(isBucket ? ~key.Length : key.Length), key);
            crc = isBucket ? crc : Crc32C.Append(crc, value);

            // A CRC is linear, so the same flipped bit in two rows would cancel out too often without this mixing.
            crc = (crc ^ (crc >> 16)) * Mixer;
            crc = (crc ^ (crc >> 15)) * Mixer;
            return crc ^ (crc >> 16);
        }
    }

    /// <summary>Adds a row's key and value to a <see cref="Crc32C"/> without reading them. The row's term and lengths
    /// are enough, because a term is a CRC of the same bytes, and its mixing can be undone.</summary>
    public static uint AppendRow(uint crc, uint seed, uint term, int keyBytes, int valueBytes)
    {
        unchecked
        {
            uint ofRow = (term ^ (term >> 16)) * MixerInverse;
            ofRow = (ofRow ^ (ofRow >> 15) ^ (ofRow >> 30)) * MixerInverse;
            ofRow ^= ofRow >> 16;

            // The row's CRC began with this value instead of 0. Joining the value in a second time cancels it.
            uint start = seed ^ (uint)keyBytes;
            return Crc32C.Join(crc ^ start, ofRow, (long)keyBytes + valueBytes);
        }
    }

    private static uint StampOf(ulong transactionId) => unchecked((uint)transactionId) ^ Format;
}
