using System.Buffers;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Extensions.Primitives;

namespace Kv.Grpc.Http2;

/// <summary>Headers or trailers in nghttp2's native layout. nghttp2 copies them, so the memory is reused for every
/// response. Most responses on a connection have the same headers, which then need not be written again.</summary>
internal sealed unsafe class FieldBlock : IDisposable
{
    private const int FieldsAtFirst = 16;
    private const int BytesAtFirst = 512;

    private Nghttp2.Field* _fields;
    private byte* _bytes;
    private int _fieldCapacity;
    private int _byteCapacity;
    private int _used;
    private int _status;
    private KeyValuePair<string, StringValues>[] _set = [];
    private int _setCount;

    public FieldBlock() => Grow(FieldsAtFirst, BytesAtFirst);

    public int Count { get; private set; }

    public Nghttp2.Field* Fields => _fields;

    /// <param name="status">The HTTP status, which becomes the first field; 0 for trailers.</param>
    public void Set(int status, HeaderList headers)
    {
        if (IsSet(status, headers.Entries))
            return;
        Count = 0;
        _used = 0;
        (int fields, int bytes) = Measure(headers);
        if (fields > _fieldCapacity || bytes > _byteCapacity)
            Grow(Math.Max(fields, _fieldCapacity), Math.Max(bytes, _byteCapacity));
        if (status != 0)
            Add(":status", status.ToString(CultureInfo.InvariantCulture));
        foreach ((string name, StringValues values) in headers.Entries)
        {
            for (int at = 0; at < values.Count; at++)
                Add(name, values[at] ?? "");
        }

        Remember(status, headers.Entries);
    }

    public void Dispose()
    {
        NativeMemory.Free(_fields);
        NativeMemory.Free(_bytes);
        _fields = null;
        _bytes = null;
    }

    private bool IsSet(int status, ReadOnlySpan<KeyValuePair<string, StringValues>> headers)
    {
        if (status != _status || headers.Length != _setCount)
            return false;
        for (int at = 0; at < headers.Length; at++)
        {
            if (!ReferenceEquals(headers[at].Key, _set[at].Key) || headers[at].Value != _set[at].Value)
                return false;
        }

        return true;
    }

    private void Remember(int status, ReadOnlySpan<KeyValuePair<string, StringValues>> headers)
    {
        if (headers.Length > _set.Length)
            _set = new KeyValuePair<string, StringValues>[headers.Length];
        headers.CopyTo(_set);
        _status = status;
        _setCount = headers.Length;
    }

    private static (int Fields, int Bytes) Measure(HeaderList headers)
    {
        int fields = 1;
        int bytes = ":status".Length + 3;
        foreach ((string name, StringValues values) in headers.Entries)
        {
            fields += values.Count;
            for (int at = 0; at < values.Count; at++)
                bytes += name.Length + (values[at]?.Length ?? 0);
        }

        return (fields, bytes);
    }

    private void Grow(int fields, int bytes)
    {
        _fields = (Nghttp2.Field*)NativeMemory.Realloc(_fields, (nuint)(fields * sizeof(Nghttp2.Field)));
        _bytes = (byte*)NativeMemory.Realloc(_bytes, (nuint)bytes);
        _fieldCapacity = fields;
        _byteCapacity = bytes;
    }

    private void Add(string name, string value)
    {
        byte* nameAt = Put(name);
        byte* valueAt = Put(value);
        _fields[Count++] = new()
        {
            Name = nameAt,
            NameLength = (nuint)name.Length,
            Value = valueAt,
            ValueLength = (nuint)value.Length,
        };
    }

    private byte* Put(string text)
    {
        byte* at = _bytes + _used;
        var target = new Span<byte>(at, text.Length);
        if (Ascii.FromUtf16(text, target, out _) != OperationStatus.Done)
            Encoding.Latin1.GetBytes(text, target);
        _used += text.Length;
        return at;
    }
}
