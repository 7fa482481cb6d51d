using System.Buffers.Text;

namespace Kv.Server.Gateway;

/// <summary>Decodes base64 like Go's protojson. It accepts the standard or the URL-safe alphabet (not mixed), full
/// padding or none, and line breaks anywhere.</summary>
internal static class LenientBase64
{
    public static bool TryDecode(ReadOnlySpan<byte> text, out byte[] bytes)
    {
        bytes = [];
        bool isForUrls = text.IndexOfAny((byte)'-', (byte)'_') >= 0;
        if (isForUrls && text.IndexOfAny((byte)'+', (byte)'/') >= 0)
            return false;

        byte[] standard = new byte[text.Length + 3];
        int length = 0;
        foreach (byte letter in text)
        {
            if (letter is (byte)'\r' or (byte)'\n')
                continue;
            if (letter is (byte)' ' or (byte)'\t')
                return false; // .NET's decoder would skip these
            standard[length++] = letter switch
            {
                (byte)'-' => (byte)'+',
                (byte)'_' => (byte)'/',
                _ => letter,
            };
        }

        bool isPadded = text.Length % 4 == 0;
        if (!isPadded && standard.AsSpan(0, length).Contains((byte)'='))
            return false;
        while (!isPadded && length % 4 != 0)
            standard[length++] = (byte)'=';

        // Go ignores the unused bits of the last character, but .NET requires them to be zero.
        ClearSpareBits(standard.AsSpan(0, length));
        byte[] decoded = new byte[Base64.GetMaxDecodedFromUtf8Length(length)];
        if (Base64.DecodeFromUtf8(standard.AsSpan(0, length), decoded, out int consumed, out int written)
                != System.Buffers.OperationStatus.Done
            || consumed != length)
        {
            return false;
        }

        bytes = decoded[..written];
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
