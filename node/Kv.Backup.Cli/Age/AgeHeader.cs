using System.Security.Cryptography;
using System.Text;

namespace Kv.Backup.Cli.Age;

/// <summary>The header of an age file (c2sp.org/age). It holds the file key, sealed once for each recipient.
/// <code>
/// age-encryption.org/v1
/// -> X25519 EPHEMERAL-PUBLIC-KEY      a stanza; its body ends with a line shorter than 64 characters
/// SEALED-FILE-KEY
/// --- MAC                             of everything up to and including the dashes
/// </code>
/// Binary values are base64 without padding.</summary>
internal static class AgeHeader
{
    public const int FileKeyBytes = 16;

    private const string Version = "age-encryption.org/v1";
    private const string MacStart = "--- ";
    private const int BytesMax = 256 << 10;
    private const int BodyLineLength = 64;
    private const int SealedBytes = FileKeyBytes + AgePayload.TagBytes;

    private static readonly byte[] ZeroNonce = new byte[12];

    public static byte[] Write(byte[] fileKey, IEnumerable<byte[]> recipients)
    {
        var text = new StringBuilder(Version).Append('\n');
        foreach (byte[] recipient in recipients)
        {
            byte[] secret = RandomNumberGenerator.GetBytes(AgeKeys.Bytes);
            byte[] share = AgeKeys.PublicKeyOf(secret);
            using ChaCha20Poly1305 cipher = WrapperOf(AgeKeys.Agree(secret, recipient)!, share, recipient);
            byte[] body = new byte[SealedBytes];
            cipher.Encrypt(ZeroNonce, fileKey, body.AsSpan(0, FileKeyBytes), body.AsSpan(FileKeyBytes));
            text.Append("-> X25519 ").Append(ToText(share)).Append('\n').Append(ToText(body)).Append('\n');
        }

        string signed = text.Append("---").ToString();
        return Encoding.Latin1.GetBytes($"{signed} {ToText(MacOf(fileKey, signed))}\n");
    }

    /// <summary>Reads the header and returns the file key. The stream should be buffered.</summary>
    public static async Task<byte[]> ReadAsync(
        Stream content, string name, IReadOnlyList<byte[]> identities, CancellationToken cancellationToken)
    {
        List<string> lines = await ReadLinesAsync(content, name, cancellationToken);
        byte[]? fileKey = null;
        for (int index = 1; index < lines.Count - 1; index++)
        {
            string[] words = lines[index].Split(' ');
            int body = ++index;
            while (index < lines.Count - 1 && lines[index].Length == BodyLineLength)
                index++;
            if (words is not ["->", _, ..] || index == lines.Count - 1)
                throw Damaged(name);
            if (words[1] == "scrypt")
                throw new IOException($"{name} is encrypted with a passphrase; decrypt it with age first");
            if (words[1] != "X25519")
                continue;
            if (words.Length != 3 || FromText(words[2]) is not { Length: AgeKeys.Bytes } share
                || FromText(lines[body]) is not { Length: SealedBytes } sealedKey)
            {
                throw Damaged(name);
            }

            foreach (byte[] identity in identities)
                fileKey ??= TryOpen(identity, share, sealedKey);
        }

        if (fileKey is null)
            throw NoKey(name, identities);
        string signed = string.Join('\n', [.. lines[..^1], "---"]);
        return CryptographicOperations.FixedTimeEquals(MacOf(fileKey, signed), FromText(lines[^1][MacStart.Length..]))
            ? fileKey
            : throw Damaged(name);
    }

    private static async Task<List<string>> ReadLinesAsync(
        Stream content, string name, CancellationToken cancellationToken)
    {
        List<string> lines = [];
        var line = new StringBuilder();
        byte[] next = new byte[1];
        for (int count = 0; count < BytesMax && await content.ReadAsync(next, cancellationToken) > 0; count++)
        {
            if (next[0] != '\n')
            {
                line.Append((char)next[0]);
                continue;
            }

            lines.Add(line.ToString());
            line.Clear();
            if (lines[0].StartsWith("-----BEGIN AGE", StringComparison.Ordinal))
                throw new IOException($"{name} was encrypted with --armor; decrypt it with age first");
            if (lines[0] != Version)
                break;
            if (lines[^1].StartsWith(MacStart, StringComparison.Ordinal))
                return lines;
        }

        throw Damaged(name);
    }

    private static byte[]? TryOpen(byte[] identity, byte[] share, byte[] body)
    {
        if (AgeKeys.Agree(identity, share) is not { } shared)
            return null;
        using ChaCha20Poly1305 cipher = WrapperOf(shared, share, AgeKeys.PublicKeyOf(identity));
        byte[] fileKey = new byte[FileKeyBytes];
        try
        {
            cipher.Decrypt(ZeroNonce, body.AsSpan(0, FileKeyBytes), body.AsSpan(FileKeyBytes), fileKey);
            return fileKey;
        }
        catch (AuthenticationTagMismatchException)
        {
            return null; // The stanza is for another recipient.
        }
    }

    private static ChaCha20Poly1305 WrapperOf(byte[] shared, byte[] share, byte[] recipient) =>
        new(AgePayload.DeriveKey(shared, [.. share, .. recipient], Version + "/X25519"));

    private static byte[] MacOf(byte[] fileKey, string signed) =>
        HMACSHA256.HashData(AgePayload.DeriveKey(fileKey, [], "header"), Encoding.Latin1.GetBytes(signed));

    private static string ToText(byte[] bytes) => Convert.ToBase64String(bytes).TrimEnd('=');

    // Only the canonical form is valid.
    private static byte[]? FromText(string text)
    {
        byte[] bytes = new byte[text.Length];
        return Convert.TryFromBase64String(text.PadRight((text.Length + 3) / 4 * 4, '='), bytes, out int length)
            && ToText(bytes[..length]) == text
                ? bytes[..length]
                : null;
    }

    private static IOException Damaged(string name) =>
        new($"{name} is damaged or truncated: its age header is invalid");

    private static MissingKeyException NoKey(string name, IReadOnlyList<byte[]> identities) => new(identities.Count == 0
        ? $"{name} is encrypted; give the private key with --identity (in Kubernetes, in the identity Secret)"
        : $"{name} is not encrypted for {string.Join(" or ", identities.Select(AgeKeys.RecipientOf))}: the private key "
            + "is wrong, or the file's header is damaged");
}
