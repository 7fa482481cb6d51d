using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Kv.Operator.Access.Certificates;

/// <summary>Checks before an adoption whether a key is the one with which etcd signs its JWTs. This only diagnoses the
/// configuration, and must not be used to authenticate a token.</summary>
internal static class JwtCheck
{
    /// <returns>The signing method; null if the token is not a JWT.</returns>
    public static string? MethodOf(string token)
    {
        try
        {
            return token.Split('.') is [var header, _, _] &&
                JsonNode.Parse(Base64Url.DecodeFromChars(header)) is JsonObject fields &&
                fields["alg"]?.ToString() is { Length: 5 } method
                ? method
                : null;
        }
        catch (Exception exception) when (exception is FormatException or JsonException)
        {
            return null;
        }
    }

    /// <returns>Also true for EdDSA, which .NET cannot verify.</returns>
    public static bool MayHaveSigned(byte[] key, string token)
    {
        string method = MethodOf(token) ?? "     ";
        var hash = new HashAlgorithmName($"SHA{method[2..]}");
        int dot = token.LastIndexOf('.');
        byte[] text = Encoding.ASCII.GetBytes(token[..Math.Max(0, dot)]);
        using AsymmetricAlgorithm pair = method[0] == 'E' ? ECDsa.Create() : RSA.Create();
        try
        {
            byte[] signature = Base64Url.DecodeFromChars(token.AsSpan(dot + 1));
            if (method[..2] is "RS" or "PS" or "ES")
                pair.ImportFromPem(Encoding.UTF8.GetString(key));
            return method[..2] switch
            {
                "RS" => ((RSA)pair).VerifyData(text, signature, hash, RSASignaturePadding.Pkcs1),
                "PS" => ((RSA)pair).VerifyData(text, signature, hash, RSASignaturePadding.Pss),
                "ES" => ((ECDsa)pair).VerifyData(text, signature, hash),
                "HS" => CryptographicOperations.HmacData(hash, key, text).SequenceEqual(signature),
                _ => method == "EdDSA",
            };
        }
        catch (Exception exception) when (exception is CryptographicException or ArgumentException or FormatException)
        {
            return false;
        }
    }
}
