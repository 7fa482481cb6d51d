using System.Buffers;
using System.Text.Json;
using Google.Protobuf.Reflection;
using Kv.Grpc.Local;
using Kv.Wire;

namespace Kv.Server.Gateway;

/// <summary>Converts a response to JSON field by field as it arrives, so only a few keys of a large range are in memory
/// at once. This relies on the server writing fields in field-number order, which keeps the elements of a repeated
/// field together.</summary>
internal sealed class JsonChunkWriter : IDisposable
{
    // Two varints: a tag, followed by a length or a value.
    private const int HeadBytesMax = 20;

    private readonly LocalResponseReader _answer;
    private readonly MessageDescriptor _type;
    private readonly Utf8JsonWriter _writer;
    private FieldDescriptor? _field;
    private byte[] _parted = [];
    private long _requested = 1;

    public JsonChunkWriter(IBufferWriter<byte> json, LocalResponseReader answer, MessageDescriptor type)
    {
        _answer = answer;
        _type = type;
        _writer = new Utf8JsonWriter(json, JsonResponse.Options);
        _writer.WriteStartObject();
    }

    /// <summary>Converts the next chunk. Returns false at the end of the response.</summary>
    public async ValueTask<bool> WriteNextAsync()
    {
        ReadOnlySequence<byte> piece = await _answer.ReadAsync(_requested);
        if (piece.IsEmpty)
        {
            CloseList();
            _writer.WriteEndObject();
            _writer.Flush();
            return false;
        }

        _answer.Take(Write(piece));
        _writer.Flush();
        return true;
    }

    public void Dispose() => _writer.Dispose();

    // Converts all complete fields and returns the number of bytes consumed.
    private long Write(in ReadOnlySequence<byte> piece)
    {
        long taken = 0;
        while (true)
        {
            ReadOnlySequence<byte> rest = piece.Slice(taken);
            _requested = FieldBytes(rest);
            if (rest.Length < _requested)
                return taken;
            ReadOnlySequence<byte> field = rest.Slice(0, _requested);
            WriteField(field.IsSingleSegment ? field.FirstSpan : Join(field));
            taken += _requested;
        }
    }

    // Reuses one array to avoid a large allocation for each field.
    private ReadOnlySpan<byte> Join(in ReadOnlySequence<byte> field)
    {
        int length = checked((int)field.Length);
        if (_parted.Length < length)
            _parted = new byte[length];
        field.CopyTo(_parted);
        return _parted.AsSpan(0, length);
    }

    // Returns the length of the next field. If its header is incomplete, returns the available length plus one.
    private static long FieldBytes(in ReadOnlySequence<byte> rest)
    {
        Span<byte> head = stackalloc byte[HeadBytesMax];
        head = head[..(int)Math.Min(HeadBytesMax, rest.Length)];
        rest.Slice(0, head.Length).CopyTo(head);
        int tagBytes = Varint.SizeOfNext(head);
        int valueBytes = tagBytes == 0 ? 0 : Varint.SizeOfNext(head[tagBytes..]);
        if (valueBytes == 0)
            return rest.Length + 1;

        const int WireTypeMask = 7;
        int type = head[0] & WireTypeMask;
        Invariant.Require(type is ProtoReader.Varint or ProtoReader.Bytes);
        if (type == ProtoReader.Varint)
            return tagBytes + valueBytes;
        Varint.Read(head[tagBytes..], out ulong length);
        return tagBytes + valueBytes + (long)length;
    }

    private void WriteField(ReadOnlySpan<byte> bytes)
    {
        var reader = new ProtoReader(bytes);
        Invariant.Require(reader.MoveNext());
        if (_field?.FieldNumber != reader.Field)
        {
            Invariant.Require(_field is null || _field.FieldNumber < reader.Field);
            CloseList();
            _field = _type.FindFieldByNumber(reader.Field);
            _writer.WritePropertyName(_field.Name);
            if (_field.IsRepeated)
                _writer.WriteStartArray();
        }

        JsonResponse.WriteValue(_writer, ref reader, _field);
        Invariant.Require(!reader.IsMalformed);
    }

    private void CloseList()
    {
        if (_field is { IsRepeated: true })
            _writer.WriteEndArray();
    }
}
