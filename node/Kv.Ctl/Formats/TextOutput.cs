using System.Buffers;
using System.Buffers.Text;
using System.Text;
using Kv.Primitives;

namespace Kv.Ctl.Formats;

/// <summary>Collects output as UTF-8 in one buffer, and sends it whenever the next piece does not fit. The buffer grows
/// only for a piece that is larger than itself, so the memory depends on the largest value and not on their number.
/// </summary>
internal sealed class TextOutput(Action<ReadOnlySpan<byte>> send) : IBufferWriter<byte>
{
    // The capacity of a pipe.
    public const int BufferBytes = 64 * 1024;

    private const int NumberBytesMax = 20;

    private byte[] _buffer = [];
    private int _length;

    public TextOutput Append(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(GetSpan(bytes.Length));
        return Appended(bytes.Length);
    }

    /// <param name="text">A <see cref="RawText"/>.</param>
    public TextOutput Append(ReadOnlySpan<char> text) =>
        Appended(RawText.Encode(text, GetSpan(Encoding.UTF8.GetMaxByteCount(text.Length))));

    public TextOutput Append(long number)
    {
        Utf8Formatter.TryFormat(number, GetSpan(NumberBytesMax), out int written);
        return Appended(written);
    }

    public TextOutput Append(ulong number)
    {
        Utf8Formatter.TryFormat(number, GetSpan(NumberBytesMax), out int written);
        return Appended(written);
    }

    public TextOutput AppendBase64(ReadOnlySpan<byte> bytes)
    {
        Base64.EncodeToUtf8(bytes, GetSpan(Base64.GetMaxEncodedToUtf8Length(bytes.Length)), out _, out int written);
        return Appended(written);
    }

    public TextOutput EndLine() => Append("\n"u8);

    public void Flush()
    {
        // The bytes count as sent even if sending fails, so that the next flush does not repeat them.
        int length = _length;
        _length = 0;
        if (length > 0)
            send(_buffer.AsSpan(0, length));
    }

    public void Advance(int count) => _length += count;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        MakeRoom(sizeHint);
        return _buffer.AsMemory(_length);
    }

    public Span<byte> GetSpan(int sizeHint = 0)
    {
        MakeRoom(sizeHint);
        return _buffer.AsSpan(_length);
    }

    private TextOutput Appended(int count)
    {
        Advance(count);
        return this;
    }

    private void MakeRoom(int bytes)
    {
        if (Math.Max(bytes, 1) <= _buffer.Length - _length)
            return;
        Flush();
        if (Math.Max(bytes, 1) > _buffer.Length)
            _buffer = GC.AllocateUninitializedArray<byte>(Math.Max(bytes, Math.Max(BufferBytes, 2 * _buffer.Length)));
    }
}
