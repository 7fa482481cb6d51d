using System.Formats.Asn1;
using System.Security.Cryptography;

namespace Kv.Testing.Certificates;

/// <summary>A key pair for a <see cref="CertificateDraft"/>.</summary>
/// <param name="Name">The type and size, such as <c>P-256</c>.</param>
/// <param name="PublicKey">The encoded SubjectPublicKeyInfo.</param>
/// <param name="PrivateKey">The key in PKCS #8 format.</param>
/// <param name="AlgorithmOf">Returns the encoded ID of the signature algorithm.</param>
public sealed record DraftKey(
    string Name,
    byte[] PublicKey,
    byte[] PrivateKey,
    Func<Signing, byte[]> AlgorithmOf,
    Func<byte[], Signing, byte[]> Sign)
{
    public bool IsRsa => Name.StartsWith("RSA", StringComparison.Ordinal);

    public static DraftKey P256() => Elliptic("P-256", ECCurve.NamedCurves.nistP256);

    public static DraftKey Elliptic(string name, ECCurve curve)
    {
        var key = ECDsa.Create(curve);
        return new DraftKey(
            name,
            key.ExportSubjectPublicKeyInfo(),
            key.ExportPkcs8PrivateKey(),
            signing => Der.Sequence(Der.Id(EcdsaId(signing))),
            (data, signing) => key.SignData(data, HashOf(signing), DSASignatureFormat.Rfc3279DerSequence));
    }

    public static DraftKey Rsa(int bits)
    {
        var key = RSA.Create(bits);
        return new DraftKey(
            $"RSA-{bits}",
            key.ExportSubjectPublicKeyInfo(),
            key.ExportPkcs8PrivateKey(),
            RsaAlgorithm,
            (data, signing) => key.SignData(
                data, HashOf(signing), signing == Signing.Pss ? RSASignaturePadding.Pss : RSASignaturePadding.Pkcs1));
    }

    private static HashAlgorithmName HashOf(Signing signing) => signing switch
    {
        Signing.Sha1 => HashAlgorithmName.SHA1,
        Signing.Sha384 => HashAlgorithmName.SHA384,
        Signing.Sha512 => HashAlgorithmName.SHA512,
        _ => HashAlgorithmName.SHA256,
    };

    private static string EcdsaId(Signing signing) => signing switch
    {
        Signing.Sha1 => "1.2.840.10045.4.1",
        Signing.Sha384 => "1.2.840.10045.4.3.3",
        Signing.Sha512 => "1.2.840.10045.4.3.4",
        _ => "1.2.840.10045.4.3.2",
    };

    private static byte[] RsaAlgorithm(Signing signing)
    {
        byte[] none = [(byte)UniversalTagNumber.Null, 0];
        byte[] sha256 = Der.Sequence(Der.Id("2.16.840.1.101.3.4.2.1"), none);
        byte[] pss = Der.Sequence(
            Der.Field(0, sha256),
            Der.Field(1, Der.Sequence(Der.Id("1.2.840.113549.1.1.8"), sha256)),
            Der.Field(2, Der.Number(SHA256.HashSizeInBytes)));
        return signing switch
        {
            Signing.Pss => Der.Sequence(Der.Id("1.2.840.113549.1.1.10"), pss),
            Signing.Sha1 => Der.Sequence(Der.Id("1.2.840.113549.1.1.5"), none),
            Signing.Sha384 => Der.Sequence(Der.Id("1.2.840.113549.1.1.12"), none),
            Signing.Sha512 => Der.Sequence(Der.Id("1.2.840.113549.1.1.13"), none),
            _ => Der.Sequence(Der.Id("1.2.840.113549.1.1.11"), none),
        };
    }
}

/// <summary>How a certificate is signed. A key that does not have the choice uses its default.</summary>
public enum Signing
{
    Sha256,
    Sha384,
    Sha512,
    Sha1,
    Pss,
}
