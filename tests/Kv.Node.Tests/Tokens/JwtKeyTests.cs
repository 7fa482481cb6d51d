using System.Text;
using Kv.Server.Crypto;

namespace Kv.Node.Tests.Tokens;

/// <summary>Tests the keys for <c>--auth-token=jwt</c>. kv-node rejects the same keys as etcd. It also rejects
/// mismatched key pairs and keys for the wrong algorithm, which some etcd releases accept.</summary>
public sealed class JwtKeyTests
{
    private static readonly byte[] Text = "what is signed"u8.ToArray();

    public static TheoryData<string> Algorithms => [.. JwtAlgorithm.Names];

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void A_signature_verifies_unless_it_is_altered(string algorithm)
    {
        JwtKey key = TestJwtKeys.Open(algorithm);
        byte[] signature = key.Sign(Text);
        Assert.True(key.CanSign);
        Assert.True(key.Verifies(Text, signature));
        Assert.False(key.Verifies("what was signed"u8.ToArray(), signature));
        Assert.False(key.Verifies(Text, []));
        Assert.False(key.Verifies(Text, signature[..^1]));
        Assert.False(key.Verifies(Text, [.. signature, 0]));
        for (int index = 0; index < signature.Length; index += signature.Length / 3)
        {
            byte[] other = [.. signature];
            other[index] ^= 1;
            Assert.False(key.Verifies(Text, other));
        }
    }

    /// <summary>RFC 8032 §7.1, the second test vector: one byte is signed.</summary>
    [Fact]
    public void Ed25519_matches_the_RFC_test_vector()
    {
        const string Expected = "92a009a9f0d4cab8720e820b5f642540a2b27b5416503f8fb3762223ebdb69da"
            + "085ac1e43e15996e458f3613d0f11d8c387b2eaeb4302aeeb00d291612bb0c00";
        Assert.Equal(Expected, Convert.ToHexStringLower(TestJwtKeys.Open("EdDSA").Sign([0x72])));
    }

    [Theory]
    [InlineData("RS256")]
    [InlineData("PS512")]
    [InlineData("EdDSA")]
    public void A_public_key_alone_verifies_but_cannot_sign(string algorithm)
    {
        (byte[]? publicKey, _) = TestJwtKeys.For(algorithm);
        var key = JwtKey.Open(JwtAlgorithm.Find(algorithm)!, publicKey, null);
        Assert.False(key.CanSign);
        Assert.True(key.Verifies(Text, TestJwtKeys.Open(algorithm).Sign(Text)));
    }

    [Fact]
    public void Keys_come_in_all_forms_that_etcd_reads()
    {
        byte[] signature = Open("RS256", null, TestJwtKeys.RsaPkcs1).Sign(Text);
        Assert.True(Open("RS256", TestJwtKeys.RsaCertificate, null).Verifies(Text, signature));
        Assert.True(Open("RS256", TestJwtKeys.RsaCertificate, TestJwtKeys.RsaPrivate).CanSign);
        Assert.True(Open("ES256", null, TestJwtKeys.For("ES256").Private).CanSign);
    }

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void A_missing_key_is_rejected(string algorithm)
    {
        Refuses("auth: missing key data", algorithm, null, null);
        if (algorithm.StartsWith('H'))
            Refuses("auth: missing key data", algorithm, TestJwtKeys.Secret, null);
    }

    [Fact]
    public void Keys_that_do_not_fit_are_refused()
    {
        byte[] noPem = TestJwtKeys.Secret;
        const string NoPem = "invalid key: Key must be a PEM encoded PKCS1 or PKCS8 key";
        foreach (string algorithm in (string[])["RS256", "ES256", "EdDSA"])
        {
            Refuses(NoPem, algorithm, null, noPem);
            Refuses(NoPem, algorithm, noPem, null);
        }

        const string Mismatch = "auth: public and private keys don't match";
        Refuses(Mismatch, "PS256", TestJwtKeys.OtherRsaPublic, TestJwtKeys.RsaPrivate);
        Refuses(Mismatch, "ES384", TestJwtKeys.For("ES384").Public, TestJwtKeys.For("ES384").Private);
        Refuses(Mismatch, "EdDSA", TestJwtKeys.EdwardsPublic(new string('a', 64)), TestJwtKeys.For("EdDSA").Private);

        Refuses("invalid key: ES256 needs a curve of 256 bits", "ES256", null, TestJwtKeys.For("ES384").Private);
        Refuses("invalid key", "RS256", null, TestJwtKeys.For("ES256").Private);
        Refuses("invalid key", "ES256", null, TestJwtKeys.RsaPrivate);
        Refuses("invalid key", "EdDSA", null, TestJwtKeys.RsaPrivate);
        Refuses("invalid key", "RS256", TestJwtKeys.For("ES256").Public, null);
        Refuses("invalid key: Key is not a valid RSA private key", "RS256", null, TestJwtKeys.RsaPublic);
        Refuses("invalid key: Key is not a valid ECDSA private key", "ES256", null, TestJwtKeys.For("ES256").Public!);
    }

    /// <summary>Error messages must not leak key material.</summary>
    [Fact]
    public void Errors_do_not_contain_key_material()
    {
        string[] lines = Encoding.ASCII.GetString(TestJwtKeys.RsaPrivate).Split('\n');
        byte[] damaged = Encoding.ASCII.GetBytes(string.Join('\n', lines.Where((_, index) => index != 3)));
        JwtKeyException thrown = Assert.Throws<JwtKeyException>(() => Open("RS256", null, damaged));
        string reported = thrown.ToString();
        Assert.DoesNotContain(lines, line => line.Length > 20 && reported.Contains(line, StringComparison.Ordinal));
    }

    private static void Refuses(string message, string algorithm, byte[]? publicKey, byte[]? privateKey)
    {
        JwtKeyException thrown = Assert.Throws<JwtKeyException>(() => Open(algorithm, publicKey, privateKey));
        Assert.StartsWith(message, thrown.Message);
    }

    private static JwtKey Open(string algorithm, byte[]? publicKey, byte[]? privateKey) =>
        JwtKey.Open(JwtAlgorithm.Find(algorithm)!, publicKey, privateKey);
}
