using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Client.Tls;

/// <summary>The facts about one certificate that <see cref="PathSearch"/> needs. The platform has parsed the
/// certificate already. Where the platform has no class for an extension, its ASN.1 reader decodes it.</summary>
public sealed class ParsedCertificate
{
    private const string ServerUse = "1.3.6.1.5.5.7.3.1";
    private const string ClientUse = "1.3.6.1.5.5.7.3.2";
    private const string AnyUse = "2.5.29.37.0";

    private string[] _uses = [];

    /// <summary>Does not throw for a malformed certificate, but sets <see cref="Defect"/>.</summary>
    public ParsedCertificate(X509Certificate2 certificate)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        Certificate = certificate;
        Hash = Convert.ToHexString(SHA256.HashData(certificate.RawDataMemory.Span));
        try
        {
            ReadFields();
            ReadExtensions();
        }
        catch (Exception fault) when (fault is AsnContentException or CryptographicException or ArgumentException)
        {
            Defect = $"x509: malformed certificate: {fault.Message}";
        }
    }

    public X509Certificate2 Certificate { get; }

    /// <summary>The SHA-256 hash of the whole certificate.</summary>
    public string Hash { get; }

    /// <summary>Why Go would not parse the certificate. If this is set, the other properties may be empty.</summary>
    public string? Defect { get; }

    /// <summary>Whether the certificate has its own name as its issuer, as a root does.</summary>
    public bool IsSelfIssued => Subject == Issuer;

    /// <summary>The encoded name, in hexadecimal. Go compares names byte for byte.</summary>
    internal string Subject { get; private set; } = "";

    internal string Issuer { get; private set; } = "";

    /// <summary>Empty if the certificate has no such ID.</summary>
    internal string SubjectKeyId { get; private set; } = "";

    internal string AuthorityKeyId { get; private set; } = "";

    internal DateTime NotBefore { get; private set; }

    internal DateTime NotAfter { get; private set; }

    internal KeyType KeyType { get; private set; }

    /// <summary>The size of an RSA key; null for other keys.</summary>
    internal long? RsaBits { get; private set; }

    internal CertificateSignature Signature { get; private set; } = null!;

    internal bool PredatesExtensions { get; private set; }

    internal bool IsAuthority { get; private set; }

    internal bool MaySignCertificates { get; private set; } = true;

    /// <summary>How many intermediate CAs may follow below this one.</summary>
    internal int PathLengthMax { get; private set; } = int.MaxValue;

    internal IReadOnlyList<GeneralName> Names { get; private set; } = [];

    /// <summary>The extension with the alternative names, in hexadecimal; null if there is none.</summary>
    internal string? EncodedNames { get; private set; }

    internal NameConstraints? NameConstraints { get; private set; }

    internal CertificatePolicies Policies { get; } = new();

    /// <summary>The ID of a critical extension that Go does not understand in full.</summary>
    internal string? UnhandledCriticalExtension { get; private set; }

    internal static List<ParsedCertificate> ParseDistinct(IEnumerable<X509Certificate2> certificates) =>
        [.. certificates.Select(each => new ParsedCertificate(each)).DistinctBy(each => each.Hash)];

    // X509Certificate2.Equals compares only the issuer and the serial number.
    internal static bool AreSame(X509Certificate2 one, X509Certificate2 other) =>
        one.RawDataMemory.Span.SequenceEqual(other.RawDataMemory.Span);

    internal bool AllowsUse(CertificateUse use)
    {
        string needed = use == CertificateUse.Serving ? ServerUse : ClientUse;
        return _uses.Length == 0 || _uses.Contains(needed) || _uses.Contains(AnyUse);
    }

    internal bool HasSubjectAndKeyOf(ParsedCertificate other) =>
        Subject == other.Subject && Certificate.GetPublicKey().AsSpan().SequenceEqual(other.Certificate.GetPublicKey());

    private void ReadFields()
    {
        Subject = Convert.ToHexString(Certificate.SubjectName.RawData);
        Issuer = Convert.ToHexString(Certificate.IssuerName.RawData);
        CertificateSyntax.CheckName(Certificate.SubjectName);
        CertificateSyntax.CheckName(Certificate.IssuerName);
        NotBefore = Certificate.NotBefore.ToUniversalTime();
        NotAfter = Certificate.NotAfter.ToUniversalTime();
        PredatesExtensions = CertificateSyntax.PredatesExtensions(Certificate);
        (KeyType, RsaBits) = CertificateSyntax.ReadKey(Certificate);
        Signature = new CertificateSignature(Certificate);
    }

    private void ReadExtensions()
    {
        if (PredatesExtensions)
            return;

        HashSet<string> seen = [];
        foreach (X509Extension extension in Certificate.Extensions)
        {
            string id = extension.Oid?.Value ?? "";
            if (!seen.Add(id))
                throw new AsnContentException($"the extension {id} appears twice");
            CertificateSyntax.CheckExtension(id, extension);
            bool isUnderstood = ReadExtension(id, extension);
            if (extension.Critical && !isUnderstood)
                UnhandledCriticalExtension = id;
        }
    }

    /// <summary>Returns whether Go understands the whole extension.</summary>
    private bool ReadExtension(string id, X509Extension extension)
    {
        var value = new AsnReader(extension.RawData, AsnEncodingRules.DER);
        switch (extension)
        {
            case X509BasicConstraintsExtension basic:
                IsAuthority = basic.CertificateAuthority;
                PathLengthMax = basic.HasPathLengthConstraint ? basic.PathLengthConstraint : int.MaxValue;
                return PathLengthMax >= 0 ? true : throw new AsnContentException("the path length is negative");
            case X509KeyUsageExtension { KeyUsages: var usages }:
                MaySignCertificates = usages == X509KeyUsageFlags.None || usages.HasFlag(X509KeyUsageFlags.KeyCertSign);
                return true;
            case X509EnhancedKeyUsageExtension extended:
                _uses = [.. extended.EnhancedKeyUsages.Cast<Oid>().Select(use => use.Value ?? "")];
                return true;
        }

        switch (id)
        {
            case ExtensionIds.SubjectKeyId:
                SubjectKeyId = Convert.ToHexString(value.ReadOctetString());
                return true;
            case ExtensionIds.AuthorityKeyId:
                AuthorityKeyId = ReadAuthorityKeyId(value.ReadSequence());
                return true;
            case ExtensionIds.AlternativeNames:
                EncodedNames = Convert.ToHexString(extension.RawData);
                Names = GeneralName.ReadAlternativeNames(value.ReadSequence());
                return Names.Count > 0;
            case ExtensionIds.NameConstraints:
                NameConstraints = new NameConstraints(value);
                return !NameConstraints.HasUnknownKinds;
            case ExtensionIds.DistributionPoints:
                return true;
            default:
                return Policies.TryRead(id, value);
        }
    }

    // The extension can also name the issuer's serial number, which Go ignores.
    private static string ReadAuthorityKeyId(AsnReader fields)
    {
        var keyIdTag = new Asn1Tag(TagClass.ContextSpecific, 0);
        bool hasKeyId = fields.HasData && fields.PeekTag() == keyIdTag;
        return hasKeyId ? Convert.ToHexString(fields.ReadOctetString(keyIdTag)) : "";
    }
}
