using System.Buffers;
using System.Globalization;
using System.Text;
using Google.Protobuf;
using Kv.Primitives;

namespace Kv.Ctl.Parsing;

/// <summary>Converts and quotes <see cref="RawText"/> as Go does with its strings.</summary>
internal static class GoString
{
    private const string Escaped = "\a\b\f\n\r\t\v\\\"";
    private const string EscapeLetters = "abfnrtv\\\"";
    private const int HexEscapeBytes = 4;
    private const int EscapeBytesMax = 10;

    // Printable ASCII, except for the quote and the backslash.
    private static readonly SearchValues<byte> Plain = SearchValues.Create(
        " !#$%&'()*+,-./0123456789:;<=>?@ABCDEFGHIJKLMNOPQRSTUVWXYZ[]^_`abcdefghijklmnopqrstuvwxyz{|}~"u8);

    public static string ToText(this ByteString bytes) => RawText.Decode(bytes.Span);

    public static ByteString ToBytes(this string text) => UnsafeByteOperations.UnsafeWrap(RawText.Encode(text));

    /// <summary>Makes any bytes printable, as in a string literal without its quotes.</summary>
    public static string Escape(ReadOnlySpan<byte> bytes)
    {
        var escaped = new ArrayBufferWriter<byte>(bytes.Length + EscapeBytesMax);
        WriteEscaped(bytes, escaped);
        return Encoding.UTF8.GetString(escaped.WrittenSpan);
    }

    /// <summary>Formats a string literal, as Go's %q does.</summary>
    public static string Quote(ReadOnlySpan<char> text) => $"\"{Escape(RawText.Encode(text).Span)}\"";

    /// <summary>Writes the text of <see cref="Escape"/> as UTF-8.</summary>
    public static void WriteEscaped(ReadOnlySpan<byte> bytes, IBufferWriter<byte> output)
    {
        while (bytes.IndexOfAnyExcept(Plain) is >= 0 and int index)
        {
            output.Write(bytes[..index]);
            bytes = bytes[(index + WriteFirstLetter(bytes[index..], output))..];
        }

        output.Write(bytes);
    }

    /// <summary>Writes every byte as an escape, such as <c>\x0a</c>.</summary>
    public static void WriteHex(ReadOnlySpan<byte> bytes, IBufferWriter<byte> output)
    {
        ReadOnlySpan<byte> digits = "0123456789abcdef"u8;
        Span<byte> text = output.GetSpan(HexEscapeBytes * bytes.Length);
        foreach (byte each in bytes)
        {
            (text[0], text[1], text[2], text[3]) = ((byte)'\\', (byte)'x', digits[each >> 4], digits[each & 0xf]);
            text = text[HexEscapeBytes..];
        }

        output.Advance(HexEscapeBytes * bytes.Length);
    }

    /// <summary>Removes a string literal from the start of <paramref name="rest"/> and returns its value, or returns
    /// null if there is no valid literal.</summary>
    public static string? TakeQuoted(ref ReadOnlySpan<char> rest)
    {
        if (rest is not ['"' or '`', ..])
            return null;
        char quote = rest[0];
        var value = new StringBuilder();
        for (rest = rest[1..]; !rest.IsEmpty;)
        {
            char letter = rest[0];
            rest = rest[1..];
            if (letter == quote)
                return value.ToString();
            if (letter != '\\' || quote == '`')
                value.Append(letter);
            else if (!rest.IsEmpty && TakeEscape(ref rest) is { } escaped)
                value.Append(escaped);
            else
                return null;
        }

        return null;
    }

    /// <summary>Splits a line of interactive input. Words may be in single or double quotes.</summary>
    public static string[] Split(string line)
    {
        List<string> words = [];
        for (ReadOnlySpan<char> rest = line.AsSpan().Trim(); !rest.IsEmpty; rest = rest.TrimStart())
        {
            if (rest[0] == '"')
            {
                words.Add(TakeQuoted(ref rest) ?? throw new CommandException(
                    ExitCode.InvalidInput, $"invalid syntax: a quote is not closed, or an escape is wrong: {line}"));
                continue;
            }

            bool isQuoted = rest[0] == '\'';
            rest = isQuoted ? rest[1..] : rest;
            int end = isQuoted ? rest.IndexOf('\'') : rest.IndexOfAny(' ', '\t');
            words.Add((end < 0 ? rest : rest[..end]).ToString());
            rest = end < 0 ? [] : rest[(end + 1)..];
        }

        return [.. words];
    }

    /// <summary>Returns the number of bytes that the letter has. A byte that is not valid UTF-8 counts as a letter.
    /// </summary>
    private static int WriteFirstLetter(ReadOnlySpan<byte> bytes, IBufferWriter<byte> output)
    {
        bool isValid = Rune.DecodeFromUtf8(bytes, out Rune rune, out int length) == OperationStatus.Done;
        if (Escaped.IndexOf((char)bytes[0]) is >= 0 and int index)
            output.Write([(byte)'\\', (byte)EscapeLetters[index]]);
        else if (isValid && IsPrintable(rune))
            output.Write(bytes[..length]);
        else if (!isValid || rune.IsAscii)
            WriteHex(bytes[..1], output);
        else
            Encoding.UTF8.GetBytes(rune.IsBmp ? $"\\u{rune.Value:x4}" : $"\\U{rune.Value:x8}", output);
        return isValid ? length : 1;
    }

    private static string? TakeEscape(ref ReadOnlySpan<char> rest)
    {
        char kind = rest[0];
        if (EscapeLetters.IndexOf(kind) is >= 0 and int index)
        {
            rest = rest[1..];
            return Escaped[index].ToString();
        }

        (int start, int end, int radix) = kind switch
        {
            'x' => (1, 3, 16),
            'u' => (1, 5, 16),
            'U' => (1, 9, 16),
            _ => (0, 3, 8),
        };
        if (rest.Length < end)
            return null;
        if (GoNumber.FindFault(rest[start..end].ToString(), radix, isSigned: false, out Int128 code) is not null)
            return null;
        rest = rest[end..];
        if (kind is 'u' or 'U')
            return Rune.TryCreate((uint)code, out Rune rune) ? rune.ToString() : null;
        return code <= byte.MaxValue ? RawText.Decode([(byte)code]) : null;
    }

    private static bool IsPrintable(Rune rune) => rune.Value == ' ' || Rune.GetUnicodeCategory(rune) is not
        ((>= UnicodeCategory.SpaceSeparator and <= UnicodeCategory.PrivateUse) or UnicodeCategory.OtherNotAssigned);
}
