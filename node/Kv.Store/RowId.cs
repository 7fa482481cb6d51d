using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>Identifies a row of the "key" bucket and its contents, in 16 bytes.</summary>
/// <param name="Checksum">The row's term of the file's <see cref="RowChecksum"/>, from when the row was written or
/// loaded.</param>
internal readonly record struct RowId(long Main, int Sub, uint Checksum)
{
    private static readonly uint Seed = RowChecksum.SeedOf("key"u8);

    public Revision Revision => new(Main, Sub);

    public static RowId Of(Revision revision, bool isDelete, ReadOnlySpan<byte> value)
    {
        Span<byte> key = stackalloc byte[Revision.DeletionBytes];
        key = key[..revision.Encode(key, isDelete)];
        return new RowId(revision.Main, (int)revision.Sub, ChecksumOf(key, value));
    }

    /// <inheritdoc cref="RowChecksum.AppendRow"/>
    public uint AppendTo(uint crc, int keyBytes, int valueBytes) =>
        RowChecksum.AppendRow(crc, Seed, Checksum, keyBytes, valueBytes);

    public static uint ChecksumOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        RowChecksum.TermOf(Seed, key, value, isBucket: false);
}
