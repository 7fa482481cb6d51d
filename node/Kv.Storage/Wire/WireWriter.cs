using System.Numerics;

namespace Kv.Storage.Wire;

/// <summary>Writes protobuf fields into a span, which must be large enough. Zero values are written too, as in etcd up
/// to 3.6, because all readers accept them and some require them.</summary>
internal ref struct WireWriter(Span<byte> target)
{
    /// <summary>The maximum size of a tag plus a varint.</summary>
    public const int FieldBytesMax = 11;

    private const int NumberKind = 0;
    private const int BytesKind = 2;

    private readonly Span<byte> _target = target;

    public int Count { get; private set; }

    public readonly ReadOnlySpan<byte> Written => _target[..Count];

    /// <summary>The size of a number as a varint, without a tag.</summary>
    public static int LengthOf(ulong number) => ((BitOperations.Log2(number | 1) * 9) + 73) / 64;

    public void Number(int field, ulong number)
    {
        Put((ulong)((field << 3) | NumberKind));
        Put(number);
    }

    public void Bytes(int field, ReadOnlySpan<byte> bytes)
    {
        Length(field, bytes.Length);
        bytes.CopyTo(_target[Count..]);
        Count += bytes.Length;
    }

    /// <summary>Writes the tag and length of a length-delimited field. The caller writes its bytes.</summary>
    public void Length(int field, int length)
    {
        Put((ulong)((field << 3) | BytesKind));
        Put((ulong)length);
    }

    private void Put(ulong number)
    {
        int at = Count;
        while (number >= 0x80)
        {
            _target[at++] = (byte)((number & 0x7F) | 0x80);
            number >>= 7;
        }

        _target[at++] = (byte)number;
        Count = at;
    }
}
