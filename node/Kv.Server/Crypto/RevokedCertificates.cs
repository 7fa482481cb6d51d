using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Kv.Client.Tls;

namespace Kv.Server.Crypto;

/// <summary>The entries of certificate revocation lists (RFC 5280 §5). Each CA counts its own serial numbers, so an
/// entry applies only to a certificate of the list's issuer. As in etcd, a list's signature and dates are not checked,
/// because the administrator supplied the file.
/// <code>
///   CertificateList ::= SEQUENCE { tbsCertList, signatureAlgorithm, signature }
///   tbsCertList     ::= SEQUENCE { version?, algorithm, issuer, thisUpdate, nextUpdate?,
///                                  SEQUENCE OF SEQUENCE { serial, date, extensions? }?, [0] extensions? }
/// </code>
/// A file from the operator can also have blocks of <see cref="RevokedUsers"/>.</summary>
internal sealed class RevokedCertificates
{
    private const string Label = "X509 CRL";
    private const string CertificateIssuerExtension = "2.5.29.29";

    // The common name, serial number, country, locality, province, street, organization, unit and postal code.
    private static readonly string[] ComparedAttributes =
        ["2.5.4.3", "2.5.4.5", "2.5.4.6", "2.5.4.7", "2.5.4.8", "2.5.4.9", "2.5.4.10", "2.5.4.11", "2.5.4.17"];

    private readonly HashSet<(string Issuer, string Serial)> _entries = [];
    private readonly RevokedUsers _users = new();

    private RevokedCertificates()
    {
    }

    /// <exception cref="TlsFileException">The file is unreadable or is not a revocation list.</exception>
    public static RevokedCertificates Read(string path, Func<string, byte[]> read) =>
        Parse([TlsFile.Read(path, read)]);

    /// <summary>Parses a DER file, or a PEM file with any number of lists.</summary>
    /// <exception cref="TlsFileException">The file is not a revocation list.</exception>
    public static RevokedCertificates Parse(IReadOnlyList<TlsFile> files)
    {
        var revoked = new RevokedCertificates();
        try
        {
            List<PemBlock> blocks = PemBlock.ReadAll(files[0].Content);
            foreach (byte[] list in ListsIn(files[0], blocks))
                revoked.Add(list);
            foreach (PemBlock block in blocks.Where(each => each.Label == RevokedUsers.Label))
                revoked._users.Add(block.Content);
        }
        catch (AsnContentException fault)
        {
            throw new TlsFileException($"{files[0].Path}: x509: malformed crl: {fault.Message}", fault);
        }

        return revoked;
    }

    /// <summary>Returns etcd's error for a revoked certificate, and null for any other.</summary>
    public string? FindFault(ParsedCertificate parsed)
    {
        // A malformed certificate may have no readable issuer.
        if (parsed.Defect is not null || !Contains(parsed.Certificate))
            return null;
        return $"transport: certificate serial {parsed.Certificate.SerialNumber.ToLowerInvariant()} revoked";
    }

    public bool Contains(X509Certificate2 certificate)
    {
        string issuer = ReadIssuer(new AsnReader(certificate.IssuerName.RawData, AsnEncodingRules.DER));
        return _entries.Contains((issuer, ToText(certificate.SerialNumberBytes.Span))) || _users.Contains(certificate);
    }

    private static List<byte[]> ListsIn(TlsFile file, List<PemBlock> blocks)
    {
        List<PemBlock> lists = blocks.FindAll(block => block.Label == Label);
        if (lists.Count > 0 && lists.TrueForAll(list => list.Fault is not null))
            throw new TlsFileException($"{file.Path}: x509: malformed crl: {lists[0].Fault}");
        lists.RemoveAll(list => list.Fault is not null);
        return lists.Count > 0 ? lists.ConvertAll(list => list.Content) : [file.Content];
    }

    private void Add(byte[] list)
    {
        AsnReader body = new AsnReader(list, AsnEncodingRules.DER).ReadSequence().ReadSequence();
        if (body.PeekTag() == Asn1Tag.Integer)
            body.ReadInteger();
        body.ReadSequence();
        string issuer = ReadIssuer(body);
        while (body.HasData && IsTime(body.PeekTag()))
            body.ReadEncodedValue();
        if (!body.HasData || body.PeekTag() != Asn1Tag.Sequence)
            return;

        AsnReader entries = body.ReadSequence();
        while (entries.HasData)
        {
            AsnReader entry = entries.ReadSequence();
            string serial = ToText(entry.ReadIntegerBytes().Span);
            issuer = FindOtherIssuer(entry) ?? issuer;
            _entries.Add((issuer, serial));
        }
    }

    /// <summary>In an indirect list, an entry can name the CA to which it and the following entries belong.</summary>
    private static string? FindOtherIssuer(AsnReader entry)
    {
        entry.ReadEncodedValue(); // the date
        if (!entry.HasData)
            return null;

        AsnReader extensions = entry.ReadSequence();
        while (extensions.HasData)
        {
            AsnReader extension = extensions.ReadSequence();
            if (extension.ReadObjectIdentifier() != CertificateIssuerExtension)
                continue;
            if (extension.PeekTag() == Asn1Tag.Boolean)
                extension.ReadEncodedValue();
            AsnReader names = new AsnReader(extension.ReadOctetString(), AsnEncodingRules.DER).ReadSequence();
            var directoryName = new Asn1Tag(TagClass.ContextSpecific, 4, isConstructed: true);
            while (names.PeekTag() != directoryName)
                names.ReadEncodedValue();
            return ReadIssuer(names.ReadSequence(directoryName));
        }

        return null;
    }

    /// <summary>Reads a name into a text for comparisons. Tools built with Go write the name of a list's issuer again,
    /// in their own order and string types, and with only the attributes that they know. Comparing the bytes would
    /// then let every revoked certificate in.</summary>
    private static string ReadIssuer(AsnReader reader)
    {
        List<string> compared = [];
        AsnReader parts = reader.ReadSequence();
        while (parts.HasData)
        {
            AsnReader attributes = parts.ReadSetOf(skipSortOrderValidation: true);
            while (attributes.HasData)
            {
                AsnReader attribute = attributes.ReadSequence();
                string id = attribute.ReadObjectIdentifier();
                if (ComparedAttributes.Contains(id))
                    compared.Add($"{id}={ReadText(attribute).Trim().ToUpperInvariant()}");
            }
        }

        return string.Join('\n', compared.Order(StringComparer.Ordinal));
    }

    private static string ReadText(AsnReader value)
    {
        Encoding encoding = (UniversalTagNumber)value.PeekTag().TagValue switch
        {
            UniversalTagNumber.BMPString => Encoding.BigEndianUnicode,
            UniversalTagNumber.T61String => Encoding.Latin1,
            _ => Encoding.UTF8,
        };
        return encoding.GetString(value.PeekContentBytes().Span);
    }

    private static bool IsTime(Asn1Tag tag) => tag == Asn1Tag.UtcTime || tag == Asn1Tag.GeneralizedTime;

    private static string ToText(ReadOnlySpan<byte> serial) => Convert.ToHexStringLower(serial.TrimStart((byte)0));
}
