using System.Security.Cryptography;
using Kv.Testing.Certificates;
using Org.BouncyCastle.Crypto.Parameters;
using Org.BouncyCastle.Pkcs;
using Org.BouncyCastle.X509;
using Ed25519 = Org.BouncyCastle.Math.EC.Rfc8032.Ed25519;

namespace Kv.Interop.Tests.Tls.Hierarchies;

/// <summary>The keys that all hierarchies share, because an RSA key takes long to generate. The seed chooses among
/// them. Their bytes differ in each run, on which no verdict depends.</summary>
internal static class KeyPool
{
    public static IReadOnlyList<DraftKey> Usual { get; } =
    [
        .. Enumerable.Range(0, 8).Select(_ => DraftKey.P256()),
        .. Enumerable.Range(0, 3).Select(_ => DraftKey.Rsa(2048)),
        .. Enumerable.Range(0, 3).Select(_ => CreateEd25519()),
        DraftKey.Elliptic("P-384", ECCurve.NamedCurves.nistP384),
        DraftKey.Elliptic("P-521", ECCurve.NamedCurves.nistP521),
    ];

    public static DraftKey ShortRsa { get; } = DraftKey.Rsa(1024);

    /// <summary>A curve that OpenSSL supports, and Go does not.</summary>
    public static DraftKey Brainpool { get; } = DraftKey.Elliptic("brainpool", ECCurve.NamedCurves.brainpoolP256r1);

    private static DraftKey CreateEd25519()
    {
        var key = new Ed25519PrivateKeyParameters(RandomNumberGenerator.GetBytes(Ed25519.SecretKeySize));
        return new DraftKey(
            "Ed25519",
            SubjectPublicKeyInfoFactory.CreateSubjectPublicKeyInfo(key.GeneratePublicKey()).GetEncoded(),
            PrivateKeyInfoFactory.CreatePrivateKeyInfo(key).GetEncoded(),
            _ => Der.Sequence(Der.Id("1.3.101.112")),
            (data, _) =>
            {
                byte[] signature = new byte[Ed25519.SignatureSize];
                key.Sign(Ed25519.Algorithm.Ed25519, ctx: null, data, 0, data.Length, signature, 0);
                return signature;
            });
    }
}
