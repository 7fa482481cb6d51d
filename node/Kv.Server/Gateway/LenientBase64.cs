using System.Buffers;
using System.Buffers.Text;

namespace Kv.Server.Gateway;

/// <summary>Decodes base64 like Go's protojson. It accepts the standard or the URL-safe alphabet (not mixed), full
/// padding or none, and line breaks anywhere.</summary>
internal static class LenientBase64
{
    public static bool TryDecode(ReadOnlySpan<byte> text, out ReadOnlySpan<byte> bytes)
    {
        bytes = [];
        bool isForUrls = text.IndexOfAny((byte)'-', (byte)'_') >= 0;
        if (isForUrls && text.IndexOfAny((byte)'+', (byte)'/') >= 0)
            return false;

        if (text.ContainsAny((byte)' ', (byte)'\t'))
            return false; // .NET's decoder would skip these

        byte[] standard = GC.AllocateUninitializedArray<byte>(text.Length + 3);
        int length = 0;
        foreach (Range line in text.SplitAny("\r\n"u8))
        {
            text[line].CopyTo(standard.AsSpan(length));
            length += text[line].Length;
        }

        if (isForUrls)
        {
            standard.AsSpan(0, length).Replace((byte)'-', (byte)'+');
            standard.AsSpan(0, length).Replace((byte)'_', (byte)'/');
        }

        bool isPadded = text.Length % 4 == 0;
        if (!isPadded && standard.AsSpan(0, length).Contains((byte)'='))
            return false;
        while (!isPadded && length % 4 != 0)
            standard[length++] = (byte)'=';

        // Go ignores the unused bits of the last character, but .NET requires them to be zero.
        ClearSpareBits(standard.AsSpan(0, length));
        if (Base64.DecodeFromUtf8InPlace(standard.AsSpan(0, length), out int written) != OperationStatus.Done)
            return false;

        bytes = standard.AsSpan(0, written);
        return true;
    }

    private static void ClearSpareBits(Span<byte> text)
    {
        const string Alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
        int padding = text.Length - text.TrimEnd((byte)'=').Length;
        if (padding is 0 or > 2 || text.Length <= padding)
            return;
        ref byte last = ref text[text.Length - padding - 1];
        int value = Alphabet.IndexOf((char)last, StringComparison.Ordinal);
        if (value >= 0)
            last = (byte)Alphabet[value & ~((1 << (2 * padding)) - 1)];
    }
}
