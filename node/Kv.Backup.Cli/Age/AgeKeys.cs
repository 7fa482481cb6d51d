using Kv.Primitives;
using Org.BouncyCastle.Math.EC.Rfc7748;

namespace Kv.Backup.Cli.Age;

/// <summary>age's X25519 keys. A recipient is a public key, and an identity a private one.</summary>
internal static class AgeKeys
{
    public const int Bytes = 32;

    private const string RecipientPrefix = "age";
    private const string IdentityPrefix = "age-secret-key-";

    private static readonly string[] OtherIdentities = ["AGE-PLUGIN-", "AGE-SECRET-KEY-PQ-"];

    public static byte[] ParseRecipient(string text)
    {
        if (text.Contains("AGE-SECRET-KEY-", StringComparison.OrdinalIgnoreCase))
            throw new CommandFailedException("a recipient is a private key; use its public key, from age-keygen -y");
        return Bech32.Decode(text.Trim(), RecipientPrefix) is { Length: Bytes } key
            && Agree([.. Enumerable.Repeat((byte)1, Bytes)], key) is not null
            ? key
            : throw new CommandFailedException(
                $"the recipient '{text}' is mistyped, or is not an X25519 public key of age (age1 and 58 characters)");
    }

    /// <summary>Parses the keys of an identity file, and skips plugin and post-quantum keys. Errors never quote the
    /// file, because it is secret.</summary>
    public static IReadOnlyList<byte[]> ParseIdentities(string? text)
    {
        (int Index, string Item)[] lines =
        [
            .. (text ?? "").TrimStart('\uFEFF').Split('\n', StringSplitOptions.TrimEntries).Index()
                .Where(line => line.Item is not ("" or ['#', ..])),
        ];
        byte[][] keys =
        [
            .. lines.Where(line => !OtherIdentities.Any(each => line.Item.StartsWith(each, StringComparison.Ordinal)))
                .Select(line => Bech32.Decode(line.Item, IdentityPrefix) is { Length: Bytes } key
                    ? key
                    : throw new CommandFailedException(
                        $"line {line.Index + 1} of the identity is not a private key of age (AGE-SECRET-KEY-1...)")),
        ];
        return keys.Length == 0 && lines.Length > 0
            ? throw new CommandFailedException(
                "the identity has no X25519 key (AGE-SECRET-KEY-1...); with another kind, decrypt the file with age")
            : keys;
    }

    public static string RecipientOf(byte[] identity) => Bech32.Encode(PublicKeyOf(identity), RecipientPrefix);

    public static byte[] PublicKeyOf(byte[] secret)
    {
        byte[] key = new byte[Bytes];
        X25519.GeneratePublicKey(secret, key);
        return key;
    }

    /// <summary>Returns null for a point of low order, whose shared secret would be all zeros.</summary>
    public static byte[]? Agree(byte[] secret, byte[] point)
    {
        byte[] shared = new byte[Bytes];
        return X25519.CalculateAgreement(secret, point, shared) ? shared : null;
    }
}
