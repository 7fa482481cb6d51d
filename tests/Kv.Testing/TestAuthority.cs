using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Testing;

/// <summary>A test CA that can issue valid and deliberately invalid certificates.</summary>
public sealed class TestAuthority
{
    public const string ServerUse = "1.3.6.1.5.5.7.3.1";
    public const string ClientUse = "1.3.6.1.5.5.7.3.2";

    private const int SerialBytes = 12;

    private readonly TestAuthority? _issuer;

    /// <param name="issuer">The parent CA, or null for a self-signed root.</param>
    public TestAuthority(string name = "test authority", TestAuthority? issuer = null)
        : this(name, new TestCertificateOptions { IsAuthority = true }, issuer)
    {
    }

    /// <summary>Creates a CA with custom, possibly invalid, certificate options.</summary>
    public TestAuthority(string name, TestCertificateOptions options, TestAuthority? issuer)
    {
        _issuer = issuer;
        Certificate = Make(name, options, issuer);
    }

    public X509Certificate2 Certificate { get; }

    public string Pem => Certificate.ExportCertificatePem() + "\n";

    /// <summary>This CA and its parents, excluding the root, which the verifier must already trust.</summary>
    private string ChainPem => _issuer is null ? "" : Pem + _issuer.ChainPem;

    public TestCertificate Issue(string commonName, TestCertificateOptions? options = null)
    {
        X509Certificate2 certificate = Make(commonName, options ?? new TestCertificateOptions(), this);
        return new TestCertificate(certificate, certificate.ExportCertificatePem() + "\n" + ChainPem);
    }

    /// <summary>Creates a DER revocation list for the given certificates.</summary>
    public byte[] Revoke(params IEnumerable<TestCertificate> certificates)
    {
        var list = new CertificateRevocationListBuilder();
        foreach (TestCertificate each in certificates)
            list.AddEntry(each.Certificate);
        return list.Build(Certificate, 1, TimeProvider.System.GetUtcNow().AddDays(1), HashAlgorithmName.SHA256);
    }

    public static string ToPem(byte[] revocationList) => PemEncoding.WriteString("X509 CRL", revocationList) + "\n";

    private static X509Certificate2 Make(string commonName, TestCertificateOptions options, TestAuthority? issuer)
    {
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        DateTimeOffset from = now + options.From;
        DateTimeOffset end = now + options.End;
        using var rsa = options.IsRsa ? RSA.Create(2048) : null;
        using var ec = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        string subject = commonName.Contains('=') ? commonName : $"CN={commonName}";
        CertificateRequest request = rsa is null
            ? new CertificateRequest(subject, ec, HashAlgorithmName.SHA256)
            : new CertificateRequest(subject, rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        Extend(request, options);
        if (issuer is null)
            return request.CreateSelfSigned(from, end);

        byte[] serial = RandomNumberGenerator.GetBytes(SerialBytes);
        serial[0] &= 0x7f;
        using var forged = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using ECDsa signer = options.IsForged ? forged : issuer.Certificate.GetECDsaPrivateKey()!;
        using X509Certificate2 bare = request.Create(
            issuer.Certificate.SubjectName, X509SignatureGenerator.CreateForECDsa(signer), from, end, serial);
        return rsa is null ? bare.CopyWithPrivateKey(ec) : bare.CopyWithPrivateKey(rsa);
    }

    private static void Extend(CertificateRequest request, TestCertificateOptions options)
    {
        if (options.HasConstraints)
            request.CertificateExtensions.Add(new X509BasicConstraintsExtension(options.IsAuthority, false, 0, true));
        X509KeyUsageFlags uses = options.IsAuthority && options.MaySign
            ? X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign
            : X509KeyUsageFlags.DigitalSignature;
        request.CertificateExtensions.Add(new X509KeyUsageExtension(uses, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        if (options.Uses.Count > 0)
        {
            var oids = new OidCollection();
            foreach (string use in options.Uses)
                oids.Add(new Oid(use));
            request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(oids, critical: false));
        }

        if (options.Hosts.Count > 0)
            request.CertificateExtensions.Add(NamesOf(options.Hosts));
    }

    private static X509Extension NamesOf(IReadOnlyList<string> hosts)
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (string host in hosts)
        {
            if (IPAddress.TryParse(host, out IPAddress? address))
                names.AddIpAddress(address);
            else
                names.AddDnsName(host);
        }

        return names.Build();
    }
}

/// <summary>Options for a test certificate. The defaults produce a valid one.</summary>
public sealed record TestCertificateOptions
{
    /// <summary>The DNS names and IP addresses for the SAN extension.</summary>
    public IReadOnlyList<string> Hosts { get; init; } = [];

    /// <summary>The extended key usage OIDs. Empty allows any usage.</summary>
    public IReadOnlyList<string> Uses { get; init; } = [];

    /// <summary>The start and end of the validity period, relative to now.</summary>
    public TimeSpan From { get; init; } = TimeSpan.FromDays(-1);

    public TimeSpan End { get; init; } = TimeSpan.FromDays(1);

    public bool IsRsa { get; init; }

    public bool IsAuthority { get; init; }

    /// <summary>Whether the certificate has a basic constraints extension.</summary>
    public bool HasConstraints { get; init; } = true;

    /// <summary>Whether a CA's key usage allows signing certificates.</summary>
    public bool MaySign { get; init; } = true;

    /// <summary>Whether the certificate is signed with a key that does not belong to its stated issuer.</summary>
    public bool IsForged { get; init; }
}

/// <summary>A certificate with its private key.</summary>
/// <param name="ChainPem">The certificate and its intermediates, without the root.</param>
public sealed record TestCertificate(X509Certificate2 Certificate, string ChainPem)
{
    /// <summary>The private key in PKCS #8 format.</summary>
    public string KeyPem => Key.ExportPkcs8PrivateKeyPem() + "\n";

    /// <summary>The private key in OpenSSL's traditional format, whose PEM label names the algorithm.</summary>
    public string OldKeyPem => Key switch
    {
        RSA rsa => rsa.ExportRSAPrivateKeyPem(),
        ECDsa ec => ec.ExportECPrivateKeyPem(),
        _ => throw new NotSupportedException(),
    };

    private AsymmetricAlgorithm Key =>
        (AsymmetricAlgorithm?)Certificate.GetECDsaPrivateKey() ?? Certificate.GetRSAPrivateKey()!;

    /// <summary>Writes the certificate chain and the key, overwriting existing files.</summary>
    public void WriteTo(string certificatePath, string keyPath)
    {
        File.WriteAllText(certificatePath, ChainPem);
        File.WriteAllText(keyPath, KeyPem);
    }
}
