using System.Buffers.Text;
using System.Text;
using Grpc.Core;
using Kv.Node.Tests.Apply;
using Kv.Server.Crypto;
using Kv.Server.Tokens;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Tokens;

/// <summary>Tests which JWTs are accepted. Cases in which a real etcd 3.5.30 differs are marked.</summary>
public sealed class SignedTokensTests : IDisposable
{
    private static readonly JwtKey Hmac = TestJwtKeys.Open("HS256");

    private readonly ApplyHarness _world = new();
    private readonly ManualTime _time = new();
    private readonly SignedTokens _tokens;

    public SignedTokensTests()
    {
        _time.Advance(TimeSpan.FromDays(1000)); // an expiry of 0 would mean "never"
        _tokens = new SignedTokens(Hmac, TimeSpan.FromMinutes(5), _time);
    }

    public static TheoryData<string> Algorithms => [.. JwtAlgorithm.Names];

    private long Now => _time.GetUtcNow().ToUnixTimeSeconds();

    public void Dispose() => _world.Dispose();

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void A_token_carries_the_user_auth_revision_and_expiry(string algorithm)
    {
        JwtKey key = TestJwtKeys.Open(algorithm);
        var tokens = new SignedTokens(key, TimeSpan.FromMinutes(5), _time);
        string token = tokens.Sign("ümläut \"u\"", 17);
        Assert.Equal(TokenRefusal.None, tokens.Find(token, _world.Store.Auth, out Caller caller));
        Assert.Equal(new Caller("ümläut \"u\"", 17), caller);

        // The encoding must match etcd's tokens.
        string[] parts = token.Split('.');
        Assert.Equal($$"""{"alg":"{{algorithm}}","typ":"JWT"}""", Text(parts[0]));
        Assert.StartsWith($$"""{"exp":{{Now + 300}},"revision":17,"username":""", Text(parts[1]));
    }

    [Fact]
    public void A_cached_token_still_expires()
    {
        string token = _tokens.Sign("u", 2);
        Assert.True(Knows(token));
        _time.Advance(TimeSpan.FromMinutes(5) - TimeSpan.FromSeconds(1));
        Assert.True(Knows(token));
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.False(Knows(token));
    }

    /// <summary>Only the flag selects the algorithm. If a token could select HMAC, an attacker could forge tokens by
    /// using the public key as the secret.</summary>
    [Fact]
    public void A_token_cannot_choose_its_verification_algorithm()
    {
        string claims = $$"""{"exp":{{Now + 60}},"revision":2,"username":"root"}""";
        foreach (string algorithm in JwtAlgorithm.Names)
        {
            (byte[]? publicKey, _) = TestJwtKeys.For(algorithm);
            var tokens = new SignedTokens(TestJwtKeys.Open(algorithm), TimeSpan.FromMinutes(5), _time);
            Assert.NotEqual(TokenRefusal.None, RefusalOf(tokens, Unsigned("none", claims)));
            Assert.NotEqual(TokenRefusal.None, RefusalOf(tokens, Unsigned("None", claims)));
            Assert.NotEqual(TokenRefusal.None, RefusalOf(tokens, Unsigned(algorithm, claims)));
            foreach (string other in JwtAlgorithm.Names.Where(name => name != algorithm))
            {
                // The signature is valid, but the header names another algorithm.
                string token = Make(TestJwtKeys.Open(algorithm), other, claims);
                Assert.NotEqual(TokenRefusal.None, RefusalOf(tokens, token));
            }

            if (publicKey is null)
                continue;
            var confused = JwtKey.Open(JwtAlgorithm.Find("HS256")!, null, publicKey);
            Assert.NotEqual(TokenRefusal.None, RefusalOf(tokens, Make(confused, "HS256", claims)));
            Assert.NotEqual(TokenRefusal.None, RefusalOf(tokens, Make(confused, algorithm, claims)));
        }
    }

    [Theory]
    [InlineData("""{"exp":NOW+1,"revision":2,"username":"u"}""", true)]
    [InlineData("""{"exp":NOW+0,"revision":2,"username":"u"}""", false)]
    [InlineData("""{"exp":NOW+1.5,"revision":2,"username":"u"}""", true)]
    [InlineData("""{"exp":0,"revision":2,"username":"u"}""", true)]
    [InlineData("""{"revision":2,"username":"u"}""", true)]
    [InlineData("""{"exp":"9999999999","revision":2,"username":"u"}""", false)]
    [InlineData("""{"exp":null,"revision":2,"username":"u"}""", false)]
    [InlineData("""{"nbf":NOW+9,"revision":2,"username":"u"}""", false)]
    [InlineData("""{"iat":NOW+9,"revision":2,"username":"u"}""", true)] // as in 3.7; 3.5 refuses it
    [InlineData("""{"revision":"2","username":"u"}""", false)]
    [InlineData("""{"revision":-1,"username":"u"}""", false)] // 3.5 sees a future revision
    [InlineData("""{"revision":1e300,"username":"u"}""", false)]
    [InlineData("""{"revision":2,"username":5}""", false)]
    [InlineData("""{"revision":2}""", false)]
    [InlineData("""{"username":"u"}""", false)]
    [InlineData("""[]""", false)]
    [InlineData("""{"revision":2,"username":"u"} x""", false)]
    [InlineData("", false)]
    public void Token_claims_are_validated(string claims, bool isGood)
    {
        int at = claims.IndexOf("NOW", StringComparison.Ordinal);
        if (at >= 0)
        {
            int end = claims.IndexOf(',', at);
            double time = Now + double.Parse(claims.AsSpan(at + 4, end - at - 4), null);
            claims = string.Concat(claims.AsSpan(0, at), time.ToString("R", null), claims.AsSpan(end));
        }

        Assert.Equal(isGood, Knows(Make(Hmac, "HS256", claims)));
    }

    [Fact]
    public void Malformed_tokens_are_rejected()
    {
        string good = _tokens.Sign("u", 2);
        string[] parts = good.Split('.');
        string[] others =
        [
            "", ".", "..", "...", "abc", "a.b", "a.b.c", good + ".", good + ".x", good + "=", " " + good, good + "\n",
            "Bearer " + good, $"{parts[0]}.{parts[1]}.", $"{parts[1]}.{parts[0]}.{parts[2]}",
            good.Replace('.', ','), "AAAAAAAAAAAAAAAA.7", new string('a', 1 << 20), good[..^2],
            _world.Store.Auth.Revision.ToString(null, null),
        ];
        foreach (string other in others)
            Assert.False(Knows(other), other.Length > 200 ? "long" : other);
        Assert.True(Knows(good));
        Assert.Equal(1, _tokens.KnownCount);
    }

    /// <summary>Only tokens with a valid signature are cached, and the cache is bounded.</summary>
    [Fact]
    public void The_token_cache_is_bounded()
    {
        string first = _tokens.Sign("u", 1);
        for (ulong revision = 1; revision < 10_000; revision++)
        {
            Assert.True(Knows(_tokens.Sign("u", revision)));
            Assert.InRange(_tokens.KnownCount, 1, 4096);
        }

        Assert.True(Knows(first));
    }

    [Fact]
    public void A_refusal_names_its_reason()
    {
        string good = _tokens.Sign("u", 1);
        string early = Make(Hmac, "HS256", $$"""{"username":"u","revision":1,"nbf":{{Now + 60}}}""");
        string forged = good[..good.LastIndexOf('.')] + early[early.LastIndexOf('.')..];

        Assert.Equal(TokenRefusal.Malformed, RefusalOf(_tokens, "AAAAAAAAAAAAAAAA.7"));
        Assert.Equal(TokenRefusal.WrongSignature, RefusalOf(_tokens, forged));
        Assert.Equal(TokenRefusal.NotYetValid, RefusalOf(_tokens, early));
        _time.Advance(TimeSpan.FromMinutes(5));
        Assert.Equal(TokenRefusal.Expired, RefusalOf(_tokens, good));
    }

    [Fact]
    public void Login_fails_with_a_verify_only_key()
    {
        var key = JwtKey.Open(JwtAlgorithm.Find("RS256")!, TestJwtKeys.RsaPublic, null);
        var tokens = new SignedTokens(key, TimeSpan.FromMinutes(5), _time);
        RpcException thrown = Assert.Throws<RpcException>(() => tokens.Sign("u", 2));
        Assert.Equal("auth: token signing attempted with verify-only key", thrown.Status.Detail);
        Assert.Equal(StatusCode.Unknown, thrown.StatusCode);
    }

    private static string Make(JwtKey key, string algorithm, string claims)
    {
        string text = Unsigned(algorithm, claims)[..^1];
        return $"{text}.{Base64Url.EncodeToString(key.Sign(Encoding.ASCII.GetBytes(text)))}";
    }

    private static string Unsigned(string algorithm, string claims) =>
        $"{Encode($$"""{"alg":"{{algorithm}}","typ":"JWT"}""")}.{Encode(claims)}.";

    private static string Encode(string text) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(text));

    private static string Text(string part) => Encoding.UTF8.GetString(Base64Url.DecodeFromChars(part));

    private TokenRefusal RefusalOf(SignedTokens tokens, string token) => tokens.Find(token, _world.Store.Auth, out _);

    private bool Knows(string token) => RefusalOf(_tokens, token) == TokenRefusal.None;
}
