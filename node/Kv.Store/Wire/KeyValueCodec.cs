using Kv.Wire;

namespace Kv.Store;

/// <summary>Encodes <c>mvccpb.KeyValue</c> for storage, hashing and responses. The bytes are identical to etcd's:
/// fields in ascending order, zero values omitted.</summary>
internal static class KeyValueCodec
{
    private const int KeyField = 1;
    private const int CreatedField = 2;
    private const int ModifiedField = 3;
    private const int VersionField = 4;
    private const int ValueField = 5;
    private const int LeaseField = 6;

    public static int SizeOf(int keyLength, in KeyState state, int valueLength, long lease) =>
        ProtoWriter.SizeOfBytes(keyLength) +
        ProtoWriter.SizeOfNumber(state.Created) +
        ProtoWriter.SizeOfNumber(state.Modified.Main) +
        ProtoWriter.SizeOfNumber(state.Version) +
        ProtoWriter.SizeOfBytes(valueLength) +
        ProtoWriter.SizeOfNumber(lease);

    public static void Write(
        Span<byte> destination, ReadOnlySpan<byte> key, in KeyState state, ReadOnlySpan<byte> value, long lease)
    {
        var writer = new ProtoWriter(destination);
        writer.Bytes(KeyField, key);
        writer.Number(CreatedField, state.Created);
        writer.Number(ModifiedField, state.Modified.Main);
        writer.Number(VersionField, state.Version);
        writer.Bytes(ValueField, value);
        writer.Number(LeaseField, lease);
        Invariant.Require(writer.Written == destination.Length);
    }

    /// <summary>Finds the fields before and after the value, and returns their total length.</summary>
    public static int CutValue(ReadOnlySpan<byte> row, out ReadOnlySpan<byte> before, out ReadOnlySpan<byte> after)
    {
        KeyValueView.TryRead(row, out KeyValueView keyValue);
        int end = row.Overlaps(keyValue.Value, out int offset) ? offset + keyValue.Value.Length : row.Length;
        before = row[..(end - ProtoWriter.SizeOfBytes(keyValue.Value.Length))];
        after = row[end..];
        return before.Length + after.Length;
    }

    /// <summary>The size of a stored tombstone, which holds only the key.</summary>
    public static int SizeOfTombstone(int keyLength) => ProtoWriter.SizeOfBytes(keyLength);

    /// <summary>The size of a delete event's KeyValue: the tombstone followed by mod_revision.</summary>
    public static int SizeOfDeletion(int keyLength, long modified) =>
        SizeOfTombstone(keyLength) + ProtoWriter.SizeOfNumber(modified);

    public static void WriteDeletion(Span<byte> destination, ReadOnlySpan<byte> key, long modified)
    {
        var writer = new ProtoWriter(destination);
        writer.Bytes(KeyField, key);
        writer.Number(ModifiedField, modified);
    }

    /// <summary>The offset of the key's bytes in an encoded KeyValue.</summary>
    public static int KeyOffset(int keyLength) => ProtoWriter.SizeOfBytes(keyLength) - keyLength;
}
