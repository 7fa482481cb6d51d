namespace Kv.Store;

/// <summary>All that a hash needs to know about a row of the "key" bucket.</summary>
/// <param name="Bytes">The length of the row's value, which is an encoded KeyValue. 0 where only the row's identity
/// matters.</param>
internal readonly record struct RowSummary(RowId Id, bool IsDelete, int Bytes = 0) : IComparable<RowSummary>
{
    public Revision Revision => Id.Revision;

    public int KeyBytes => IsDelete ? Revision.DeletionBytes : Revision.EncodedBytes;

    public static RowSummary Of(Revision revision, bool isDelete, int bytes, uint checksum) =>
        new(new RowId(revision.Main, (int)revision.Sub, checksum), isDelete, bytes);

    /// <summary>Continues a CRC as the row's key and value would.</summary>
    public uint AppendTo(uint crc) => Id.AppendTo(crc, KeyBytes, Bytes);

    public int CompareTo(RowSummary other) => Revision.CompareTo(other.Revision);
}
