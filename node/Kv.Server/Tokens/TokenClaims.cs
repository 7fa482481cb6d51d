using System.Buffers.Text;
using System.Text.Json;
using Kv.Server.Crypto;

namespace Kv.Server.Tokens;

/// <summary>The claims of a JWT: the user, the auth revision and the validity period. A token has the form
/// <code>
/// base64url({"alg":"RS256","typ":"JWT"})
///   . base64url({"exp":...,"revision":...,"username":...})
///   . base64url(signature)
/// </code>
/// The signature covers everything before the second dot (RFC 7515 §3).</summary>
/// <param name="NotBefore">Unix seconds, or 0 if absent. The same holds for <paramref name="End"/>.</param>
internal sealed record TokenClaims(string UserName, ulong Revision, double NotBefore, double End)
{
    /// <summary>The expiry time is exclusive: the token is already invalid at that second.</summary>
    public TokenRefusal CheckTime(DateTimeOffset time)
    {
        double now = (time - DateTimeOffset.UnixEpoch).TotalSeconds;
        if (End != 0 && now >= End)
            return TokenRefusal.Expired;
        return now < NotBefore ? TokenRefusal.NotYetValid : TokenRefusal.None;
    }

    /// <summary>The text to sign: the encoded header and claims, joined by a dot.</summary>
    public string ToText(JwtAlgorithm algorithm)
    {
        byte[] header = Write(json =>
        {
            json.WriteString("alg", algorithm.Name);
            json.WriteString("typ", "JWT");
        });
        byte[] claims = Write(json =>
        {
            json.WriteNumber("exp", (long)End);
            json.WriteNumber("revision", Revision);
            json.WriteString("username", UserName);
        });
        return $"{Base64Url.EncodeToString(header)}.{Base64Url.EncodeToString(claims)}";
    }

    /// <summary>Parses the header and claims of a token whose signature is verified. Returns null if etcd would reject
    /// them.</summary>
    public static TokenClaims? Parse(JwtAlgorithm algorithm, string header, string claims)
    {
        try
        {
            using var said = JsonDocument.Parse(Base64Url.DecodeFromChars(header));
            bool isAlgorithm = said.RootElement.ValueKind == JsonValueKind.Object
                && said.RootElement.TryGetProperty("alg", out JsonElement name)
                && name.ValueKind == JsonValueKind.String
                && name.ValueEquals(algorithm.Name);
            if (!isAlgorithm)
                return null;
            using var body = JsonDocument.Parse(Base64Url.DecodeFromChars(claims));
            return body.RootElement.ValueKind == JsonValueKind.Object ? Read(body.RootElement) : null;
        }
        catch (Exception fault) when (fault is FormatException or JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    private static TokenClaims? Read(JsonElement claims)
    {
        bool isSomebody = claims.TryGetProperty("username", out JsonElement name)
            && name.ValueKind == JsonValueKind.String;
        double end = 0;
        double notBefore = 0;
        bool isSound = TryNumber(claims, "revision", out double revision)
            && revision is >= 0 and < ulong.MaxValue
            && (!claims.TryGetProperty("exp", out _) || TryNumber(claims, "exp", out end))
            && (!claims.TryGetProperty("nbf", out _) || TryNumber(claims, "nbf", out notBefore));
        return isSomebody && isSound ? new TokenClaims(name.GetString()!, (ulong)revision, notBefore, end) : null;
    }

    private static bool TryNumber(JsonElement claims, string name, out double number)
    {
        number = 0;
        return claims.TryGetProperty(name, out JsonElement value)
            && value.ValueKind == JsonValueKind.Number
            && value.TryGetDouble(out number)
            && double.IsFinite(number);
    }

    private static byte[] Write(Action<Utf8JsonWriter> members)
    {
        using var bytes = new MemoryStream();
        using (var json = new Utf8JsonWriter(bytes))
        {
            json.WriteStartObject();
            members(json);
            json.WriteEndObject();
        }

        return bytes.ToArray();
    }
}
