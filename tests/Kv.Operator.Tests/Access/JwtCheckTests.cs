using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Kv.Operator.Access.Certificates;
using Kv.Testing;

namespace Kv.Operator.Tests.Access;

[Quick]
public sealed class JwtCheckTests
{
    [Theory]
    [InlineData("RS256")]
    [InlineData("PS384")]
    [InlineData("ES256")]
    [InlineData("HS512")]
    public void Only_the_signing_key_fits_a_token(string method)
    {
        (byte[] key, string token) = Sign(method);

        Assert.Equal(method, JwtCheck.MethodOf(token));
        Assert.True(JwtCheck.MayHaveSigned(key, token));
        Assert.False(JwtCheck.MayHaveSigned(Sign(method).Key, token));
        Assert.False(JwtCheck.MayHaveSigned("no key"u8.ToArray(), token));
    }

    [Theory]
    [InlineData("kWNzBdYfWnXqLrTa.17")]
    [InlineData("a.b.c")]
    [InlineData("e30.e30.")]
    public void Other_tokens_have_no_method(string token) => Assert.Null(JwtCheck.MethodOf(token));

    private static (byte[] Key, string Token) Sign(string method)
    {
        using var rsa = RSA.Create(2048);
        using var curve = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        string text = Base64Url.EncodeToString(Encoding.ASCII.GetBytes($$"""{"alg":"{{method}}"}""")) + ".e30";
        byte[] data = Encoding.ASCII.GetBytes(text);
        byte[] key = Encoding.ASCII.GetBytes(
            method[0] == 'E' ? curve.ExportECPrivateKeyPem() : rsa.ExportRSAPrivateKeyPem());
        byte[] signature = method switch
        {
            "RS256" => rsa.SignData(data, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1),
            "PS384" => rsa.SignData(data, HashAlgorithmName.SHA384, RSASignaturePadding.Pss),
            "ES256" => curve.SignData(data, HashAlgorithmName.SHA256),
            _ => HMACSHA512.HashData(key, data),
        };
        return (key, $"{text}.{Base64Url.EncodeToString(signature)}");
    }
}
