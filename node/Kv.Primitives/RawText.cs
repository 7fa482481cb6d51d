using System.Runtime.InteropServices;
using System.Text;
using System.Text.Unicode;

namespace Kv.Primitives;

/// <summary>Strings that can hold any bytes, as Go's can. A byte that is not valid UTF-8 is kept as the unpaired
/// surrogate U+DC00 plus its value, so binary keys and values pass through arguments and output unchanged.</summary>
public static class RawText
{
    private const char FirstRawByte = '\uDC00';

    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        if (Utf8.IsValid(bytes))
            return Encoding.UTF8.GetString(bytes);

        char[] text = new char[bytes.Length];
        for (int length = 0; ;)
        {
            Utf8.ToUtf16(bytes, text.AsSpan(length), out int read, out int written, replaceInvalidSequences: false);
            length += written;
            if (read == bytes.Length)
                return new string(text, 0, length);
            text[length++] = (char)(FirstRawByte + bytes[read]);
            bytes = bytes[(read + 1)..];
        }
    }

    public static ReadOnlyMemory<byte> Encode(ReadOnlySpan<char> text)
    {
        byte[] bytes = new byte[Encoding.UTF8.GetByteCount(text)];
        return bytes.AsMemory(0, Encode(text, bytes));
    }

    /// <summary>Returns the number of bytes written.</summary>
    /// <param name="bytes">Must have room for the text as <see cref="Encoding.UTF8"/> counts it.</param>
    public static int Encode(ReadOnlySpan<char> text, Span<byte> bytes)
    {
        for (int length = 0; ;)
        {
            Utf8.FromUtf16(text, bytes[length..], out int read, out int written, replaceInvalidSequences: false);
            length += written;
            if (read == text.Length)
                return length;
            bytes[length++] = unchecked((byte)text[read]);
            text = text[(read + 1)..];
        }
    }

    /// <summary>Allocates a C string, which <see cref="Marshal.FreeCoTaskMem"/> frees.</summary>
    public static nint ToNative(string text)
    {
        byte[] bytes = [.. Encode(text).Span, 0];
        nint native = Marshal.AllocCoTaskMem(bytes.Length);
        Marshal.Copy(bytes, 0, native, bytes.Length);
        return native;
    }
}
