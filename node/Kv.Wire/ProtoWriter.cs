using System.Runtime.CompilerServices;

namespace Kv.Wire;

/// <summary>Writes protobuf fields into a span, which must be large enough. As in proto3, zero numbers and empty bytes
/// are omitted. The Explicit methods write them too, as etcd does in its files and Raft messages.</summary>
public ref struct ProtoWriter(Span<byte> destination)
{
    /// <summary>The largest size of a tag and a varint, for field numbers below 2048.</summary>
    public const int FieldBytesMax = 2 + Varint.BytesMax;

    private readonly Span<byte> _destination = destination;

    public int Written { get; private set; }

    public readonly ReadOnlySpan<byte> WrittenSpan => _destination[..Written];

    // The sizes hold for field numbers below 16, whose tag is one byte.
    public static int SizeOfNumber(long value) => value == 0 ? 0 : 1 + Varint.Size(unchecked((ulong)value));

    public static int SizeOfBytes(int length) => length == 0 ? 0 : SizeOfMessage(length);

    /// <summary>The size of a message field, which is written even if it is empty.</summary>
    public static int SizeOfMessage(int length) => 1 + Varint.Size((ulong)length) + length;

    public static long SizeOfMessage(long length) => 1 + Varint.Size((ulong)length) + length;

    public void Number(int field, long value)
    {
        if (value != 0)
            ExplicitNumber(field, unchecked((ulong)value));
    }

    public void ExplicitNumber(int field, ulong value)
    {
        Put((uint)(field << 3) | ProtoReader.Varint);
        Put(value);
    }

    public void Bytes(int field, scoped ReadOnlySpan<byte> value)
    {
        if (!value.IsEmpty)
            ExplicitBytes(field, value);
    }

    public void ExplicitBytes(int field, scoped ReadOnlySpan<byte> value)
    {
        Begin(field, value.Length);
        value.CopyTo(Take(value.Length));
    }

    /// <summary>Writes a field's tag and length. The caller writes the content next.</summary>
    public void Begin(int field, long length)
    {
        Put((uint)(field << 3) | ProtoReader.Bytes);
        Put((ulong)length);
    }

    /// <summary>Reserves bytes for the caller to fill.</summary>
    public Span<byte> Take(int length)
    {
        Span<byte> taken = _destination.Slice(Written, length);
        Written += length;
        return taken;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Put(ulong value)
    {
        if (value < 0x80)
            _destination[Written++] = (byte)value;
        else
            Written += Varint.Write(_destination[Written..], value);
    }
}
