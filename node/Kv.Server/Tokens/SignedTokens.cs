using System.Buffers;
using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Text;
using Kv.Server.Crypto;
using Kv.Store;

namespace Kv.Server.Tokens;

/// <summary>JWT tokens, compatible with etcd's <c>--auth-token=jwt</c>. Verifying one needs only the key, so tokens
/// survive restarts and work on every member. They contain the auth revision, so any change to users or roles makes
/// them stale; <see cref="Authorizer"/> says what a stale one may still do.
/// <para>Verifying a signature costs as much as a small request, so verified tokens are cached. Expiry is still checked
/// on every use.</para></summary>
internal sealed class SignedTokens(JwtKey key, TimeSpan lifetime, TimeProvider time) : IUserTokens
{
    // The cache size, which exceeds the number of tokens normally in use on one member. An evicted token is simply
    // verified again.
    private const int KnownMax = 4096;

    // This allows for long user names. etcd's clients do not accept headers of this size anyway.
    private const int TokenLengthMax = 16 * 1024;

    private const int Parts = 3;

    private static readonly SearchValues<char> Letters =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.");

    private readonly ConcurrentDictionary<string, TokenClaims> _known = new(StringComparer.Ordinal);

    /// <summary>The number of cached tokens.</summary>
    public int KnownCount => _known.Count;

    public TokenRefusal Find(string token, AuthStore auth, out Caller caller)
    {
        caller = default;
        bool isNew = !_known.TryGetValue(token, out TokenClaims? claims);
        TokenRefusal refusal = isNew ? Verify(token, out claims) : TokenRefusal.None;
        if (claims is null)
            return refusal;
        refusal = claims.CheckTime(time.GetUtcNow());
        if (refusal != TokenRefusal.None)
            return refusal;
        if (isNew)
            Remember(token, claims);
        caller = new Caller(claims.UserName, claims.Revision);
        return TokenRefusal.None;
    }

    public ulong EntryOf(string token) => 0;

    public string Sign(string userName, ulong authRevision)
    {
        if (!key.CanSign)
            throw GrpcErrors.ToException(KvError.TokenVerifyOnly);
        long end = (time.GetUtcNow() + lifetime).ToUnixTimeSeconds();
        string text = new TokenClaims(userName, authRevision, NotBefore: 0, end).ToText(key.Algorithm);
        return $"{text}.{Base64Url.EncodeToString(key.Sign(Encoding.ASCII.GetBytes(text)))}";
    }

    public void Add(string token, string userName)
    {
    }

    public void Drop(string userName)
    {
    }

    public void DropAll()
    {
    }

    // Verifies the signature with the configured algorithm before parsing anything. Unverified content is never
    // trusted, especially its "alg" header.
    private TokenRefusal Verify(string token, out TokenClaims? claims)
    {
        claims = null;
        if (token.Length > TokenLengthMax || token.AsSpan().ContainsAnyExcept(Letters))
            return TokenRefusal.Malformed;
        string[] parts = token.Split('.');
        if (parts.Length != Parts)
            return TokenRefusal.Malformed;
        byte[] text = Encoding.ASCII.GetBytes(token, 0, token.LastIndexOf('.'));
        if (!TryDecode(parts[^1], out byte[] signature) || !key.Verifies(text, signature))
            return TokenRefusal.WrongSignature;
        claims = TokenClaims.Parse(key.Algorithm, parts[0], parts[1]);
        return claims is null ? TokenRefusal.Malformed : TokenRefusal.None;
    }

    private static bool TryDecode(string part, out byte[] bytes)
    {
        bytes = [];
        if (!Base64Url.IsValid(part))
            return false;
        bytes = Base64Url.DecodeFromChars(part);
        return true;
    }

    // A full cache is cleared. Each token still in use then costs one more signature check.
    private void Remember(string token, TokenClaims claims)
    {
        if (_known.Count >= KnownMax)
            _known.Clear();
        _known[token] = claims;
    }
}
