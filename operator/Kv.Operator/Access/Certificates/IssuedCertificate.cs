using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;

namespace Kv.Operator.Access.Certificates;

/// <summary>A certificate with its key, both in PEM.</summary>
public sealed record IssuedCertificate(string Certificate, string Key)
{
    private const string ServerAuth = "1.3.6.1.5.5.7.3.1";
    private const string ClientAuth = "1.3.6.1.5.5.7.3.2";

    /// <summary>A new certificate is valid from this long before it is issued, so that a machine whose clock is behind
    /// accepts it.</summary>
    private static readonly TimeSpan Backdating = TimeSpan.FromMinutes(5);

    public DateTimeOffset NotBefore => Read(certificate => certificate.NotBefore);

    public DateTimeOffset NotAfter => Read(certificate => certificate.NotAfter);

    /// <summary>Whether the private key is present. It is missing for a CA whose Secret was deleted; see
    /// <see cref="AuthorityLoss"/>.</summary>
    public bool CanSign => Key.Length > 0;

    /// <summary>Whether this CA can sign another CA. The CAs of releases before 11.0.0 cannot, because they have a path
    /// length constraint of 0.</summary>
    public bool CanCrossSign
    {
        get
        {
            using var certificate = X509Certificate2.CreateFromPem(Certificate);
            return CanSign && !certificate.Extensions.OfType<X509BasicConstraintsExtension>()
                .Any(each => each is { HasPathLengthConstraint: true, PathLengthConstraint: 0 });
        }
    }

    /// <summary>Whether the certificate and key are valid PEM and match each other.</summary>
    public bool IsPair
    {
        get
        {
            try
            {
                using var certificate = X509Certificate2.CreateFromPem(Certificate, Key);
                return true;
            }
            catch (Exception exception) when (exception is CryptographicException or ArgumentException)
            {
                return false;
            }
        }
    }

    /// <summary>Creates a self-signed CA. It has no path length constraint, so that it can sign its successor.
    /// </summary>
    public static IssuedCertificate MakeAuthority(string name, DateTimeOffset now, TimeSpan life)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(
            certificateAuthority: true, hasPathLengthConstraint: false, pathLengthConstraint: 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(
            X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        using X509Certificate2 made = request.CreateSelfSigned(now - Backdating, now + life);
        return new IssuedCertificate(made.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem());
    }

    /// <summary>Returns a certificate with the name and key of another CA, signed by this CA, in PEM. A client that
    /// trusts only this CA can then verify the other CA's certificates.</summary>
    public string CrossSign(IssuedCertificate successor)
    {
        using var authority = X509Certificate2.CreateFromPem(Certificate, Key);
        using var other = X509Certificate2.CreateFromPem(successor.Certificate);
        var request = new CertificateRequest(other.SubjectName, other.PublicKey, HashAlgorithmName.SHA256);
        foreach (X509Extension extension in other.Extensions)
            request.CertificateExtensions.Add(extension);
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(
            authority, includeKeyIdentifier: true, includeIssuerAndSerial: false));
        byte[] serial = RandomNumberGenerator.GetBytes(16);
        using X509Certificate2 made = request.Create(authority, NotBefore, NotAfter, serial);
        return made.ExportCertificatePem();
    }

    /// <summary>Returns a serial number with which this CA can issue a certificate to a user of a KvCluster.</summary>
    public byte[] NewSerial(string user, string clusterUid)
    {
        using var authority = X509Certificate2.CreateFromPem(Certificate);
        return UserSerials.Create(authority.SubjectName, user, clusterUid);
    }

    /// <summary>Issues a certificate for server and client authentication from this CA.</summary>
    /// <param name="subject">The common name; null for none.</param>
    /// <param name="names">The subject alternative names: host names and IP addresses.</param>
    public IssuedCertificate Issue(
        string? subject, IEnumerable<string> names, DateTimeOffset now, TimeSpan life, byte[] serial)
    {
        using var authority = X509Certificate2.CreateFromPem(Certificate, Key);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(
            subject is null ? "O=kvoperator.io" : $"CN={subject}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, critical: true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(
            [new Oid(ServerAuth), new Oid(ClientAuth)], critical: false));
        request.CertificateExtensions.Add(AlternativeNames(names));
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(
            authority, includeKeyIdentifier: true, includeIssuerAndSerial: false));
        DateTimeOffset end = now + life < authority.NotAfter ? now + life : authority.NotAfter;

        // A CA that was copied from a site whose clock is ahead can be younger than the backdated time.
        DateTimeOffset start = now - Backdating > authority.NotBefore ? now - Backdating : authority.NotBefore;
        using X509Certificate2 made = request.Create(authority, start, end, serial);
        return new IssuedCertificate(made.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem());
    }

    /// <summary>Whether this certificate was issued by the given CA for the given names. The validity dates are not
    /// checked. A wildcard name is tested with a sample host name.</summary>
    public bool IsBy(IssuedCertificate authority, IEnumerable<string> names)
    {
        using var own = X509Certificate2.CreateFromPem(Certificate);
        using var issuer = X509Certificate2.CreateFromPem(authority.Certificate);
        var options = new VerifyOptions(CertificateUse.Serving) { IgnoresDates = true };
        ChainVerdict result = new TrustAnchors([issuer]).Verify(new PresentedChain([own], installed: []), options);
        return result.Fault is null &&
            names.All(name => own.MatchesHostname(name.Replace("*", "any", StringComparison.Ordinal)));
    }

    private DateTimeOffset Read(Func<X509Certificate2, DateTime> read)
    {
        using var certificate = X509Certificate2.CreateFromPem(Certificate);
        return new DateTimeOffset(read(certificate).ToUniversalTime());
    }

    private static X509Extension AlternativeNames(IEnumerable<string> names)
    {
        var builder = new SubjectAlternativeNameBuilder();
        foreach (string name in names)
        {
            if (IPAddress.TryParse(name, out IPAddress? address))
                builder.AddIpAddress(address);
            else
                builder.AddDnsName(name);
        }

        return builder.Build();
    }
}
