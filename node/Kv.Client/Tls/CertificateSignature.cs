using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Client.Tls;

/// <summary>The signature on one certificate. The platform verifies it, if Go accepts its algorithm.
/// <code>
///   certificate   SEQUENCE { signed part, algorithm, BIT STRING signature }
///   signed part   SEQUENCE { [0] version?, serial number, algorithm, ... }
/// </code></summary>
internal sealed class CertificateSignature
{
    private const string RsaPss = "1.2.840.113549.1.1.10";
    private const string MaskFunction = "1.2.840.113549.1.1.8";

    private static readonly Dictionary<string, Algorithm> Algorithms = new()
    {
        ["1.2.840.113549.1.1.11"] = new(KeyType.Rsa, HashAlgorithmName.SHA256),
        ["1.2.840.113549.1.1.12"] = new(KeyType.Rsa, HashAlgorithmName.SHA384),
        ["1.2.840.113549.1.1.13"] = new(KeyType.Rsa, HashAlgorithmName.SHA512),
        ["1.2.840.10045.4.3.2"] = new(KeyType.Ecdsa, HashAlgorithmName.SHA256),
        ["1.2.840.10045.4.3.3"] = new(KeyType.Ecdsa, HashAlgorithmName.SHA384),
        ["1.2.840.10045.4.3.4"] = new(KeyType.Ecdsa, HashAlgorithmName.SHA512),
        ["1.3.101.112"] = new(KeyType.Ed25519, default),
    };

    // Go accepts PSS only if the salt is as long as the hash.
    private static readonly Dictionary<(string Hash, int SaltBytes), Algorithm> PssAlgorithms = new()
    {
        [("2.16.840.1.101.3.4.2.1", 32)] = new(KeyType.Rsa, HashAlgorithmName.SHA256, IsPss: true),
        [("2.16.840.1.101.3.4.2.2", 48)] = new(KeyType.Rsa, HashAlgorithmName.SHA384, IsPss: true),
        [("2.16.840.1.101.3.4.2.3", 64)] = new(KeyType.Rsa, HashAlgorithmName.SHA512, IsPss: true),
    };

    // MD2, MD5 and SHA-1. An attacker who can produce collisions of a hash can forge certificates.
    private static readonly string[] BrokenAlgorithms =
    [
        "1.2.840.113549.1.1.2", "1.2.840.113549.1.1.4", "1.2.840.113549.1.1.5", "1.3.14.3.2.29", "1.2.840.10040.4.3",
        "1.2.840.10045.4.1",
    ];

    private readonly X509Certificate2 _certificate;
    private readonly ReadOnlyMemory<byte> _signedPart;
    private readonly byte[] _signature;
    private readonly string _algorithmId;
    private readonly Algorithm? _algorithm;

    /// <exception cref="AsnContentException">The certificate is malformed.</exception>
    public CertificateSignature(X509Certificate2 certificate)
    {
        _certificate = certificate;
        AsnReader parts = new AsnReader(certificate.RawDataMemory, AsnEncodingRules.DER).ReadSequence();
        _signedPart = parts.PeekEncodedValue();
        AsnReader signedFields = parts.ReadSequence();
        if (signedFields.PeekTag() == Field(0))
            signedFields.ReadEncodedValue();
        signedFields.ReadIntegerBytes();
        if (!signedFields.PeekEncodedValue().Span.SequenceEqual(parts.PeekEncodedValue().Span))
            throw new AsnContentException("the inner and outer signature algorithms differ");

        AsnReader algorithm = parts.ReadSequence();
        _algorithmId = algorithm.ReadObjectIdentifier();
        _algorithm = _algorithmId == RsaPss ? ReadPss(algorithm) : Algorithms.GetValueOrDefault(_algorithmId);
        _signature = parts.ReadBitString(out int unusedBits);
        if (unusedBits != 0)
            throw new AsnContentException("the signature is not a whole number of bytes");
    }

    public bool HasBrokenHash => BrokenAlgorithms.Contains(_algorithmId);

    /// <summary>Why no issuer can be verified; null if the algorithm is accepted.</summary>
    public string? AlgorithmFault
    {
        get
        {
            if (HasBrokenHash)
                return $"x509: cannot verify signature: insecure algorithm {AlgorithmName}";
            bool isMissing = _algorithm is { Key: KeyType.Ed25519 } && !Ed25519Signature.IsSupported;
            return _algorithm is null || isMissing
                ? $"x509: cannot verify signature: algorithm unimplemented: {AlgorithmName}"
                : null;
        }
    }

    private string AlgorithmName => _certificate.SignatureAlgorithm.FriendlyName ?? _algorithmId;

    public bool IsBy(ParsedCertificate issuer)
    {
        if (_algorithm is null || _algorithm.Key != issuer.KeyType)
            return false;
        try
        {
            return _algorithm.Key switch
            {
                KeyType.Rsa => IsByRsaKey(issuer.Certificate, _algorithm),
                KeyType.Ecdsa => IsByEcdsaKey(issuer.Certificate, _algorithm),
                _ => Ed25519Signature.IsBy(issuer.Certificate, _certificate),
            };
        }
        catch (Exception fault) when (fault is CryptographicException or PlatformNotSupportedException)
        {
            return false; // The platform cannot use the issuer's key.
        }
    }

    private bool IsByRsaKey(X509Certificate2 issuer, Algorithm algorithm)
    {
        using RSA? key = issuer.GetRSAPublicKey();
        RSASignaturePadding padding = algorithm.IsPss ? RSASignaturePadding.Pss : RSASignaturePadding.Pkcs1;
        return key is not null && key.VerifyData(_signedPart.Span, _signature, algorithm.Hash, padding);
    }

    private bool IsByEcdsaKey(X509Certificate2 issuer, Algorithm algorithm)
    {
        using ECDsa? key = issuer.GetECDsaPublicKey();
        return key is not null
            && key.VerifyData(_signedPart.Span, _signature, algorithm.Hash, DSASignatureFormat.Rfc3279DerSequence);
    }

    /// <summary>Returns null for parameters that Go does not support. That matters only if the signature is checked,
    /// which an anchor's never is.</summary>
    private static Algorithm? ReadPss(AsnReader algorithm)
    {
        try
        {
            AsnReader parameters = algorithm.ReadSequence();
            string hash = parameters.ReadSequence(Field(0)).ReadSequence().ReadObjectIdentifier();
            AsnReader mask = parameters.ReadSequence(Field(1)).ReadSequence();
            if (mask.ReadObjectIdentifier() != MaskFunction || mask.ReadSequence().ReadObjectIdentifier() != hash)
                return null;
            return parameters.ReadSequence(Field(2)).TryReadInt32(out int saltBytes)
                ? PssAlgorithms.GetValueOrDefault((hash, saltBytes))
                : null;
        }
        catch (AsnContentException)
        {
            return null; // A field is left out, and its default belongs to SHA-1.
        }
    }

    private static Asn1Tag Field(int number) => new(TagClass.ContextSpecific, number, isConstructed: true);

    private sealed record Algorithm(KeyType Key, HashAlgorithmName Hash, bool IsPss = false);
}
