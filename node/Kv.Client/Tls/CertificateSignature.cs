using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Client.Tls;

/// <summary>Verifies the RSA or ECDSA signature of one certificate without building a chain.
/// <code>
///   certificate   SEQUENCE { signed part, algorithm, BIT STRING signature }
/// </code></summary>
internal static class CertificateSignature
{
    private const string RsaPss = "1.2.840.113549.1.1.10";

    private static readonly HashAlgorithmName[] Hashes =
        [HashAlgorithmName.SHA256, HashAlgorithmName.SHA384, HashAlgorithmName.SHA512];

    /// <summary>Whether the issuer's key signed the certificate, with a hash that is not broken.</summary>
    public static bool IsBy(X509Certificate2 issuer, X509Certificate2 certificate)
    {
        try
        {
            AsnReader parts = new AsnReader(certificate.RawDataMemory, AsnEncodingRules.DER).ReadSequence();
            byte[] signed = parts.ReadEncodedValue().ToArray();
            parts.ReadEncodedValue();
            byte[] signature = parts.ReadBitString(out _);
            using RSA? rsa = issuer.GetRSAPublicKey();
            using ECDsa? ecdsa = issuer.GetECDsaPublicKey();
            RSASignaturePadding padding =
                certificate.SignatureAlgorithm.Value == RsaPss ? RSASignaturePadding.Pss : RSASignaturePadding.Pkcs1;
            return Hashes.Any(hash => rsa?.VerifyData(signed, signature, hash, padding)
                ?? ecdsa?.VerifyData(signed, signature, hash, DSASignatureFormat.Rfc3279DerSequence)
                ?? false);
        }
        catch (Exception fault) when (fault is AsnContentException or CryptographicException)
        {
            return false;
        }
    }
}
