using System.Text;

namespace Kv.Backup.Cli.Age;

/// <summary>The encoding of age's keys (BIP 173): a prefix, "1", five bits per letter, and six letters of checksum.
/// </summary>
internal static class Bech32
{
    private const string Alphabet = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";
    private const int ChecksumLength = 6;

    private static readonly uint[] Generator = [0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3];

    /// <param name="prefix">In lower case.</param>
    /// <returns>Null if the text has another prefix, or is mistyped.</returns>
    public static byte[]? Decode(string text, string prefix)
    {
        string lower = text.ToLowerInvariant();
        if (!lower.StartsWith(prefix + "1", StringComparison.Ordinal))
            return null;
        int[] digits = [.. lower[(prefix.Length + 1)..].Select(letter => Alphabet.IndexOf(letter))];
        if (digits.Length < ChecksumLength || digits.Contains(-1) || Checksum(prefix, digits) != 1)
            return null;
        return [.. Regroup(digits[..^ChecksumLength], from: 5, to: 8, pads: false).Select(each => (byte)each)];
    }

    public static string Encode(byte[] data, string prefix)
    {
        int[] digits = [.. Regroup([.. data], from: 8, to: 5, pads: true)];
        uint checksum = Checksum(prefix, [.. digits, .. new int[ChecksumLength]]) ^ 1;
        var text = new StringBuilder(prefix).Append('1').Append([.. digits.Select(digit => Alphabet[digit])]);
        for (int index = ChecksumLength - 1; index >= 0; index--)
            text.Append(Alphabet[(int)((checksum >> (5 * index)) & 31)]);
        return text.ToString();
    }

    private static IEnumerable<int> Regroup(int[] groups, int from, int to, bool pads)
    {
        (int held, int bits) = (0, 0);
        foreach (int group in groups)
        {
            held = ((held << from) | group) & 0xFFFF;
            for (bits += from; bits >= to; bits -= to)
                yield return (held >> (bits - to)) & ((1 << to) - 1);
        }

        if (pads && bits > 0)
            yield return (held << (to - bits)) & ((1 << to) - 1);
    }

    private static uint Checksum(string prefix, int[] digits)
    {
        int[] values = [.. prefix.Select(letter => letter >> 5), 0, .. prefix.Select(letter => letter & 31), .. digits];
        uint sum = 1;
        foreach (int value in values)
        {
            uint top = sum >> 25;
            sum = ((sum & 0x1FFFFFF) << 5) ^ (uint)value;
            for (int bit = 0; bit < Generator.Length; bit++)
                sum ^= ((top >> bit) & 1) * Generator[bit];
        }

        return sum;
    }
}
