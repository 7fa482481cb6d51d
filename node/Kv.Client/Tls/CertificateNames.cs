using System.Formats.Asn1;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Client.Tls;

/// <summary>Reads the names in a certificate as Go does. If there are several common names, the last one is used; there
/// is no fallback to other subject fields. Hosts are matched only against subject alternative names.</summary>
public static class CertificateNames
{
    /// <summary>The name of the common-name property in a call's gRPC authentication context.</summary>
    public const string CommonNameProperty = "x509_common_name";

    private const string CommonNameId = "2.5.4.3";

    /// <summary>Returns the common name, or an empty string if it is missing or malformed.</summary>
    public static string CommonName(X509Certificate2 certificate)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        try
        {
            string found = "";
            AsnReader parts = new AsnReader(certificate.SubjectName.RawData, AsnEncodingRules.BER).ReadSequence();
            while (parts.HasData)
            {
                AsnReader part = parts.ReadSetOf(skipSortOrderValidation: true);
                while (part.HasData)
                    found = TextOf(part.ReadSequence()) ?? found;
            }

            return found;
        }
        catch (AsnContentException)
        {
            return "";
        }
    }

    public static IReadOnlyList<string> DnsNames(X509Certificate2 certificate) =>
        [.. Read(certificate, NameKind.Dns).Select(name => name.Text)];

    public static IReadOnlyList<IPAddress> Addresses(X509Certificate2 certificate) =>
        [.. Read(certificate, NameKind.Address).Select(name => new IPAddress(name.Bytes))];

    /// <summary>Whether the certificate names the address. An IPv4 address equals its IPv6 form.</summary>
    public static bool HasAddress(X509Certificate2 certificate, IPAddress address) =>
        Addresses(certificate).Any(each => each.MapToIPv6().Equals(address.MapToIPv6()));

    /// <summary>Whether the certificate is valid for a DNS name or IP address. The first label may be a wildcard:
    /// <c>*.example.com</c>.</summary>
    public static bool MatchesHost(X509Certificate2 certificate, string host)
    {
        ArgumentNullException.ThrowIfNull(host);
        if (IPAddress.TryParse(host.Trim('[', ']'), out IPAddress? address))
            return HasAddress(certificate, address);

        // The host may end with a dot. A name in the certificate that does matches only the same spelling.
        string name = host.EndsWith('.') ? host[..^1] : host;
        return name.Length > 0 && DnsNames(certificate)
            .Any(pattern => pattern.Equals(host, StringComparison.OrdinalIgnoreCase) || Matches(pattern, name));
    }

    private static bool Matches(string pattern, string name)
    {
        if (!pattern.StartsWith("*.", StringComparison.Ordinal))
            return pattern.Equals(name, StringComparison.OrdinalIgnoreCase);
        int firstDot = name.IndexOf('.');
        return firstDot > 0 && pattern.AsSpan(1).Equals(name.AsSpan(firstDot), StringComparison.OrdinalIgnoreCase);
    }

    private static string? TextOf(AsnReader pair)
    {
        if (pair.ReadObjectIdentifier() != CommonNameId)
            return null;
        return CertificateSyntax.ReadText(pair.PeekTag(), pair.PeekContentBytes().Span) ?? "";
    }

    private static List<GeneralName> Read(X509Certificate2 certificate, NameKind kind)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        try
        {
            X509Extension? names = certificate.Extensions[ExtensionIds.AlternativeNames];
            if (names is null || CertificateSyntax.PredatesExtensions(certificate))
                return [];
            AsnReader sequence = new AsnReader(names.RawData, AsnEncodingRules.DER).ReadSequence();
            return GeneralName.ReadAlternativeNames(sequence).FindAll(name => name.Kind == kind);
        }
        catch (Exception fault) when (fault is AsnContentException or CryptographicException)
        {
            return []; // malformed names match nothing
        }
    }
}
