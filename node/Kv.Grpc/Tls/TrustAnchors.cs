using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Grpc.Tls;

/// <summary>Verifies certificates against a set of trusted CAs. The system's CAs are not trusted, and nothing is
/// downloaded. As in Go, a trust anchor may be an intermediate CA.
/// <code>
///   leaf ──► intermediate ──► root        verification stops at the first anchor;
///   [0]      [1]              [2]         all certificates up to there must be valid
/// </code></summary>
public sealed class TrustAnchors
{
    private const string ServerUse = "1.3.6.1.5.5.7.3.1";
    private const string ClientUse = "1.3.6.1.5.5.7.3.2";
    private const string AnyUse = "2.5.29.37.0";
    private const int FirstVersionWithExtensions = 3;
    private const string Unknown = "x509: certificate signed by unknown authority";

    // Signature algorithms with broken hashes. An attacker who can produce MD5 or SHA-1 collisions can forge
    // certificates.
    private static readonly HashSet<string> BrokenSignatures =
    [
        "1.2.840.113549.1.1.2", "1.2.840.113549.1.1.4", "1.2.840.113549.1.1.5", "1.2.840.10040.4.3",
        "1.2.840.10045.4.1",
    ];

    private readonly X509Certificate2Collection _certificates;
    private readonly HashSet<string> _hashes;
    private readonly bool _hasNamesakes;

    public TrustAnchors(X509Certificate2Collection certificates)
    {
        ArgumentNullException.ThrowIfNull(certificates);
        _certificates = certificates;
        _hashes = [.. certificates.Select(Hash)];
        _hasNamesakes = certificates.DistinctBy(each => each.Subject).Count() < certificates.Count;
    }

    /// <exception cref="CryptographicException">The PEM text contains an invalid certificate.</exception>
    public static TrustAnchors FromPem(ReadOnlySpan<char> pem)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPem(pem);
        return new TrustAnchors(certificates);
    }

    public int Count => _certificates.Count;

    /// <summary>Creates the policy with which SslStream builds the chain for <see cref="FindFault"/>. SslStream's own
    /// verdict is ignored.</summary>
    public X509ChainPolicy NewPolicy() => PolicyOf(_certificates);

    /// <summary>Returns Go's error message for an untrusted certificate, or null for a trusted one.</summary>
    /// <param name="certificate">The certificate that the peer presented.</param>
    /// <param name="chain">Its chain, built with <see cref="NewPolicy"/>.</param>
    public string? FindFault(X509Certificate2 certificate, X509Chain chain, CertificateUse use)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        ArgumentNullException.ThrowIfNull(chain);
        string? fault = FindFaultIn(chain, certificate, use);
        bool isTrusted = fault is null || (_hasNamesakes && IsTrustedByOne(certificate, chain, use));
        return isTrusted ? null : fault;
    }

    private static X509ChainPolicy PolicyOf(X509Certificate2Collection anchors)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(anchors);
        return policy;
    }

    // During a CA key rotation, two anchors have the same name. If the certificate does not identify the signing key,
    // the chain builder tries only one of them, so try each anchor separately.
    private bool IsTrustedByOne(X509Certificate2 certificate, X509Chain chain, CertificateUse use)
    {
        foreach (X509Certificate2 anchor in _certificates)
        {
            using var tried = new X509Chain { ChainPolicy = PolicyOf([anchor]) };
            tried.ChainPolicy.ExtraStore.AddRange(chain.ChainPolicy.ExtraStore);
            tried.Build(certificate);
            if (FindFaultIn(tried, certificate, use) is null)
                return true;
        }

        return false;
    }

    private string? FindFaultIn(X509Chain chain, X509Certificate2 certificate, CertificateUse use)
    {
        X509ChainElementCollection elements = chain.ChainElements;
        if (elements.Count == 0 || !certificate.RawDataMemory.Span.SequenceEqual(elements[0].Certificate.RawData))
            return Unknown;

        for (int index = 0; index < elements.Count; index++)
        {
            X509Certificate2 each = elements[index].Certificate;
            string? fault = FaultOf(elements[index].ChainElementStatus) ?? FaultIn(each, use);
            if (fault is null && index > 0)
                fault = FaultOfIssuer(each);
            if (fault is not null)
                return fault;
            if (_hashes.Contains(Hash(each)))
                return null;
            if (BrokenSignatures.Contains(each.SignatureAlgorithm.Value ?? ""))
                return $"x509: cannot verify signature: insecure algorithm {each.SignatureAlgorithm.FriendlyName}";
        }

        return Unknown;
    }

    private static string? FaultOf(X509ChainStatus[] statuses)
    {
        // Ignore these flags: this class checks the anchor and the key usage itself.
        const X509ChainStatusFlags Passed = X509ChainStatusFlags.PartialChain
            | X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.NotValidForUsage;
        foreach (X509ChainStatus status in statuses)
        {
            X509ChainStatusFlags left = status.Status & ~Passed;
            if ((left & X509ChainStatusFlags.NotTimeValid) != 0)
                return "x509: certificate has expired or is not yet valid";
            if ((left & X509ChainStatusFlags.NotSignatureValid) != 0)
                return Unknown;
            if (left != X509ChainStatusFlags.NoError)
                return $"x509: {left}: {status.StatusInformation}";
        }

        return null;
    }

    private static string? FaultIn(X509Certificate2 certificate, CertificateUse use)
    {
        string wanted = use == CertificateUse.Serving ? ServerUse : ClientUse;
        foreach (X509EnhancedKeyUsageExtension uses in certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>())
        {
            bool isFor = uses.EnhancedKeyUsages.Cast<Oid>().Any(each => each.Value == wanted || each.Value == AnyUse);
            if (!isFor)
                return "x509: certificate specifies an incompatible key usage";
        }

        return null;
    }

    // The holder of a leaf certificate must not be able to issue certificates with it.
    private static string? FaultOfIssuer(X509Certificate2 certificate)
    {
        var constraints = certificate.Extensions.OfType<X509BasicConstraintsExtension>().FirstOrDefault();
        var uses = certificate.Extensions.OfType<X509KeyUsageExtension>().FirstOrDefault();
        bool isAuthority = constraints?.CertificateAuthority ?? certificate.Version < FirstVersionWithExtensions;
        bool maySign = uses is null || (uses.KeyUsages & X509KeyUsageFlags.KeyCertSign) != 0;
        return isAuthority && maySign ? null : "x509: certificate is not authorized to sign other certificates";
    }

    private static string Hash(X509Certificate2 certificate) => certificate.GetCertHashString(HashAlgorithmName.SHA256);
}
