using System.Buffers;
using System.Text.Json;
using Google.Protobuf.Reflection;
using Kv.Grpc.Local;
using Kv.Wire;

namespace Kv.Server.Gateway;

/// <summary>Converts a response to JSON field by field as it arrives, so only a small part of it is in memory
/// at once. This relies on the server writing fields in field-number order, which keeps the elements of a repeated
/// field together. Large messages and values inside the response are converted piece by piece too.</summary>
internal sealed class JsonChunkWriter : IDisposable
{
    // Two varints: a tag, followed by a length or a value.
    private const int HeadBytesMax = 20;

    private const int WholeBytesMax = 16 * 1024;

    private readonly LocalResponseReader _answer;
    private readonly Utf8JsonWriter _writer;

    // The response, and the messages inside it that have been entered.
    private readonly Stack<OpenMessage> _open = new();
    private long _position;
    private long _valueBytesLeft;
    private byte[] _parted = [];
    private long _requested = 1;

    public JsonChunkWriter(IBufferWriter<byte> json, LocalResponseReader answer, MessageDescriptor type)
    {
        _answer = answer;
        _open.Push(new OpenMessage(type, End: long.MaxValue));
        _writer = new Utf8JsonWriter(json, JsonResponse.Options);
        _writer.WriteStartObject();
    }

    /// <summary>Converts the next chunk. Returns false at the end of the response.</summary>
    public async ValueTask<bool> WriteNextAsync()
    {
        ReadOnlySequence<byte> piece = await _answer.ReadAsync(_requested);
        if (piece.IsEmpty)
        {
            CloseMessage();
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
            long used = _valueBytesLeft > 0 ? WriteValuePiece(rest) : TryWriteField(rest);
            if (used == 0)
                return taken;
            taken += used;
            _position += used;
            while (_open.Peek().End == _position)
                CloseMessage();
        }
    }

    // Converts a small field, or the start of a large one. Returns the number of bytes consumed.
    private long TryWriteField(in ReadOnlySequence<byte> rest)
    {
        _requested = FieldBytes(rest, out int number, out int headBytes);
        if (_requested > WholeBytesMax
            && _open.Peek().Type.FindFieldByNumber(number) is { FieldType: FieldType.Message or FieldType.Bytes } large)
        {
            BeginField(number);
            if (large.FieldType == FieldType.Bytes)
            {
                _valueBytesLeft = _requested - headBytes;
            }
            else
            {
                _writer.WriteStartObject();
                _open.Push(new OpenMessage(large.MessageType, _position + _requested));
            }

            _requested = 1;
            return headBytes;
        }

        if (rest.Length < _requested)
            return 0;
        ReadOnlySequence<byte> field = rest.Slice(0, _requested);
        WriteField(field.IsSingleSegment ? field.FirstSpan : Join(field));
        return field.Length;
    }

    private long WriteValuePiece(in ReadOnlySequence<byte> rest)
    {
        ReadOnlySequence<byte> piece = rest.Slice(0, Math.Min(rest.Length, _valueBytesLeft));
        foreach (ReadOnlyMemory<byte> segment in piece)
        {
            _valueBytesLeft -= segment.Length;
            if (!segment.IsEmpty)
                _writer.WriteBase64StringSegment(segment.Span, isFinalSegment: _valueBytesLeft == 0);
        }

        return piece.Length;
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
    private static long FieldBytes(in ReadOnlySequence<byte> rest, out int number, out int headBytes)
    {
        Span<byte> head = stackalloc byte[HeadBytesMax];
        head = head[..(int)Math.Min(HeadBytesMax, rest.Length)];
        rest.Slice(0, head.Length).CopyTo(head);
        int tagBytes = Varint.SizeOfNext(head);
        int valueBytes = tagBytes == 0 ? 0 : Varint.SizeOfNext(head[tagBytes..]);
        (number, headBytes) = (0, tagBytes + valueBytes);
        if (valueBytes == 0)
            return rest.Length + 1;
        Varint.Read(head, out ulong tag);
        number = (int)(tag >> 3);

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
        if (_open.Peek().Type.FindFieldByNumber(reader.Field) is null)
            return; // a later etcd may have stored more fields in a KeyValue
        JsonResponse.WriteValue(_writer, ref reader, BeginField(reader.Field));
        Invariant.Require(!reader.IsMalformed);
    }

    private FieldDescriptor BeginField(int number)
    {
        OpenMessage message = _open.Peek();
        if (message.Field?.FieldNumber == number)
            return message.Field;
        Invariant.Require(message.Field is null || message.Field.FieldNumber < number);
        if (message.Field is { IsRepeated: true })
            _writer.WriteEndArray();
        message.Field = message.Type.Fields[number];
        _writer.WritePropertyName(message.Field.Name);
        if (message.Field.IsRepeated)
            _writer.WriteStartArray();
        return message.Field;
    }

    private void CloseMessage()
    {
        if (_open.Pop().Field is { IsRepeated: true })
            _writer.WriteEndArray();
        _writer.WriteEndObject();
    }

    /// <param name="End">The position in the response at which the message ends.</param>
    private sealed record OpenMessage(MessageDescriptor Type, long End)
    {
        public FieldDescriptor? Field { get; set; }
    }
}
