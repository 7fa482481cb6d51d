using System.Buffers;
using System.Buffers.Binary;
using System.Formats.Asn1;
using System.Numerics;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Unicode;

namespace Kv.Client.Tls;

/// <summary>The points in which Go's parser is stricter than the platform's. A method throws an
/// <see cref="AsnContentException"/> for a certificate that Go would not parse.</summary>
internal static class CertificateSyntax
{
    private const int FirstVersionWithExtensions = 3;

    // Go's limit, which keeps a stranger from making a signature check slow.
    private const int RsaBitsMax = 8192;

    private const string RsaKey = "1.2.840.113549.1.1.1";
    private const string EllipticKey = "1.2.840.10045.2.1";
    private const string Ed25519Key = "1.3.101.112";
    private const byte UncompressedPoint = 4;

    // P-224, P-256, P-384 and P-521.
    private static readonly string[] Curves = ["1.3.132.0.33", "1.2.840.10045.3.1.7", "1.3.132.0.34", "1.3.132.0.35"];

    private static readonly SearchValues<byte> Digits = SearchValues.Create("0123456789 "u8);

    // The standard has no asterisk and no ampersand, but CAs have used both.
    private static readonly SearchValues<byte> Printable =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789 '()+,-./:=?*&"u8);

    public static bool PredatesExtensions(X509Certificate2 certificate) =>
        certificate.Version < FirstVersionWithExtensions;

    public static void CheckName(X500DistinguishedName name)
    {
        AsnReader parts = new AsnReader(name.RawData, AsnEncodingRules.DER).ReadSequence();
        while (parts.HasData)
        {
            AsnReader attributes = parts.ReadSetOf(skipSortOrderValidation: true);
            while (attributes.HasData)
            {
                AsnReader attribute = attributes.ReadSequence();
                string id = attribute.ReadObjectIdentifier();
                if (ReadText(attribute.PeekTag(), attribute.PeekContentBytes().Span) is null)
                    throw new AsnContentException($"the attribute {id} of a name is not a valid string");
            }
        }
    }

    /// <summary>Decodes an attribute of a name. Returns null if Go would not parse it.</summary>
    public static string? ReadText(Asn1Tag tag, ReadOnlySpan<byte> content)
    {
        if (tag.TagClass != TagClass.Universal || tag.IsConstructed)
            return null;
        return (UniversalTagNumber)tag.TagValue switch
        {
            UniversalTagNumber.UTF8String when Utf8.IsValid(content) => Encoding.UTF8.GetString(content),
            UniversalTagNumber.PrintableString when !content.ContainsAnyExcept(Printable) =>
                Encoding.ASCII.GetString(content),
            UniversalTagNumber.NumericString when !content.ContainsAnyExcept(Digits) =>
                Encoding.ASCII.GetString(content),
            UniversalTagNumber.IA5String when Ascii.IsValid(content) => Encoding.ASCII.GetString(content),
            UniversalTagNumber.BMPString => ReadBmpText(content),

            // CAs have put both encodings into this type.
            UniversalTagNumber.T61String =>
                (Utf8.IsValid(content) ? Encoding.UTF8 : Encoding.Latin1).GetString(content),
            _ => null,
        };
    }

    public static (KeyType Type, long? RsaBits) ReadKey(X509Certificate2 certificate)
    {
        var parameters = new AsnReader(certificate.GetKeyAlgorithmParameters(), AsnEncodingRules.DER);
        switch (certificate.GetKeyAlgorithm())
        {
            case RsaKey:
                parameters.ReadNull();
                return (KeyType.Rsa, ReadRsaBits(certificate.GetPublicKey()));
            case EllipticKey:
                bool isNamed = parameters.PeekTag() == Asn1Tag.ObjectIdentifier;
                if (!isNamed || !Curves.Contains(parameters.ReadObjectIdentifier()))
                    throw new AsnContentException("the elliptic curve is not P-224, P-256, P-384 or P-521");
                if (certificate.GetPublicKey() is not [UncompressedPoint, ..])
                    throw new AsnContentException("the elliptic key is compressed");
                return (KeyType.Ecdsa, null);
            case Ed25519Key:
                return (KeyType.Ed25519, null);
            default:
                return (KeyType.Other, null);
        }
    }

    /// <summary>Checks the extensions that have no other effect on the verdict.</summary>
    public static void CheckExtension(string id, X509Extension extension)
    {
        bool isOnlyHint =
            id is ExtensionIds.SubjectKeyId or ExtensionIds.AuthorityKeyId or ExtensionIds.AuthorityAccess;
        if (isOnlyHint && extension.Critical)
            throw new AsnContentException($"the extension {id} must not be critical");
        if (id is not (ExtensionIds.AuthorityAccess or ExtensionIds.DistributionPoints))
            return;

        AsnReader entries = new AsnReader(extension.RawData, AsnEncodingRules.DER).ReadSequence();
        while (entries.HasData)
        {
            AsnReader entry = entries.ReadSequence();
            if (id == ExtensionIds.AuthorityAccess)
                entry.ReadObjectIdentifier();
            else
                CheckDistributionPoint(entry);
        }
    }

    // Go accepts only a full name here, and no name that is relative to the issuer's.
    private static void CheckDistributionPoint(AsnReader point)
    {
        var first = new Asn1Tag(TagClass.ContextSpecific, 0, isConstructed: true);
        if (point.HasData && point.PeekTag() == first)
            point.ReadSequence(first).ReadSequence(first);
    }

    private static long ReadRsaBits(byte[] key)
    {
        AsnReader numbers = new AsnReader(key, AsnEncodingRules.DER).ReadSequence();
        BigInteger modulus = numbers.ReadInteger();
        BigInteger exponent = numbers.ReadInteger();
        if (modulus.Sign <= 0 || modulus.GetBitLength() > RsaBitsMax)
            throw new AsnContentException($"the RSA key is invalid or larger than {RsaBitsMax} bits");
        if (exponent.Sign <= 0 || exponent > int.MaxValue)
            throw new AsnContentException("the exponent of the RSA key is out of range");
        return modulus.GetBitLength();
    }

    // Each character has two bytes, so there are no surrogate pairs. A final zero is not part of the text.
    private static string? ReadBmpText(ReadOnlySpan<byte> content)
    {
        if (content.Length % 2 != 0)
            return null;
        if (content is [.., 0, 0])
            content = content[..^2];

        var text = new StringBuilder();
        for (; !content.IsEmpty; content = content[2..])
        {
            char character = (char)BinaryPrimitives.ReadUInt16BigEndian(content);
            bool isReserved = character is (>= '\ufdd0' and <= '\ufdef') or >= '\ufffe';
            if (isReserved || char.IsSurrogate(character))
                return null;
            text.Append(character);
        }

        return text.ToString();
    }
}
