using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Kv.Operator.Access.Certificates;

/// <summary>Checks, before an adoption, whether a key is the one with which etcd signs its JWTs. This only diagnoses
/// the configuration, and must not be used to authenticate a token.</summary>
internal static class JwtCheck
{
    /// <summary>Reads how an etcd cluster signs its authentication tokens. Members that join that cluster must use the
    /// same method.</summary>
    /// <param name="token">A token that etcd returned for a login.</param>
    /// <returns>The method in the token's header, such as RS256; null if the token is not a JWT, as with etcd's simple
    /// tokens, or if the method cannot be one of etcd's.</returns>
    public static string? MethodOf(string token)
    {
        try
        {
            if (token.Split('.') is not [var header, _, _])
                return null;
            if (JsonNode.Parse(Base64Url.DecodeFromChars(header)) is not JsonObject fields)
                return null;

            // The name of every signing method that etcd supports has five characters, such as RS256 or EdDSA.
            string? method = fields["alg"]?.ToString();
            return method is { Length: 5 } ? method : null;
        }
        catch (Exception exception) when (exception is FormatException or JsonException)
        {
            return null;
        }
    }

    /// <summary>Whether etcd may have signed a JWT with the key that the new members would get. With another key, they
    /// would reject etcd's tokens.</summary>
    /// <param name="key">The key in PEM, or the shared secret for an HMAC method.</param>
    /// <returns>True if the token's signature was made with the key. Also true for any EdDSA token, because .NET cannot
    /// verify that method.</returns>
    public static bool MayHaveSigned(byte[] key, string token)
    {
        // A method such as RS256 names the algorithm in two letters, and then the size of the hash. Five spaces stand
        // for an unknown method, which matches no algorithm below.
        string method = MethodOf(token) ?? "     ";
        var hash = new HashAlgorithmName($"SHA{method[2..]}");
        int dot = token.LastIndexOf('.');
        byte[] signedPart = Encoding.ASCII.GetBytes(token[..Math.Max(0, dot)]);
        using AsymmetricAlgorithm pair = method[0] == 'E' ? ECDsa.Create() : RSA.Create();
        try
        {
            byte[] signature = Base64Url.DecodeFromChars(token.AsSpan(dot + 1));
            if (method[..2] is "RS" or "PS" or "ES")
                pair.ImportFromPem(Encoding.UTF8.GetString(key));
            return method[..2] switch
            {
                "RS" => ((RSA)pair).VerifyData(signedPart, signature, hash, RSASignaturePadding.Pkcs1),
                "PS" => ((RSA)pair).VerifyData(signedPart, signature, hash, RSASignaturePadding.Pss),
                "ES" => ((ECDsa)pair).VerifyData(signedPart, signature, hash),
                "HS" => CryptographicOperations.HmacData(hash, key, signedPart).SequenceEqual(signature),
                _ => method == "EdDSA",
            };
        }
        catch (Exception exception) when (exception is CryptographicException or ArgumentException or FormatException)
        {
            return false;
        }
    }
}
