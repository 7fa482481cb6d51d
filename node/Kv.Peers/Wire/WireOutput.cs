using System.Buffers;
using System.Buffers.Binary;
using Kv.Wire;

namespace Kv.Peers.Wire;

/// <summary>Writes protobuf fields and big-endian framing directly into a pipe's buffers. It requests a new buffer only
/// when the current one is full, so many small entries need just one call. The caller must call <see cref="Flush"/> at
/// the end.</summary>
internal ref struct WireOutput(IBufferWriter<byte> output)
{
    private readonly IBufferWriter<byte> _output = output;
    private Span<byte> _span;
    private int _used;
    private long _flushed;

    /// <summary>How many bytes were written so far.</summary>
    public readonly long Count => _flushed + _used;

    public void Byte(byte value)
    {
        Reserve(1);
        _span[_used++] = value;
    }

    /// <summary>Writes an 8-byte big-endian number, as the streams use for lengths and counts.</summary>
    public void BigEndian(ulong number)
    {
        Reserve(sizeof(ulong));
        BinaryPrimitives.WriteUInt64BigEndian(_span[_used..], number);
        _used += sizeof(ulong);
    }

    public void Number(int field, ulong number)
    {
        Reserve(ProtoWriter.FieldBytesMax);
        var writer = new ProtoWriter(_span[_used..]);
        writer.ExplicitNumber(field, number);
        _used += writer.Written;
    }

    /// <summary>Writes the tag and length of a length-delimited field. The caller then writes the content.</summary>
    public void Length(int field, long length)
    {
        Reserve(ProtoWriter.FieldBytesMax);
        var writer = new ProtoWriter(_span[_used..]);
        writer.Begin(field, length);
        _used += writer.Written;
    }

    public void Bytes(scoped ReadOnlySpan<byte> bytes)
    {
        while (bytes.Length > 0)
        {
            if (_used == _span.Length)
                Reserve(1);
            int length = Math.Min(bytes.Length, _span.Length - _used);
            bytes[..length].CopyTo(_span[_used..]);
            _used += length;
            bytes = bytes[length..];
        }
    }

    /// <summary>Commits the written bytes to the underlying writer.</summary>
    public void Flush()
    {
        _output.Advance(_used);
        _flushed += _used;
        _used = 0;
        _span = default;
    }

    private void Reserve(int bytes)
    {
        if (_span.Length - _used >= bytes)
            return;
        if (_used > 0)
            Flush();
        _span = _output.GetSpan(bytes);
    }
}
