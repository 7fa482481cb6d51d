using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Client.Tls;

/// <summary>A bundle of trusted CAs, against which certificates are verified by the rules of Go, and so of etcd. Every
/// certificate in the bundle is a trust anchor, even an intermediate CA. The system's CAs are not trusted, and nothing
/// is downloaded. <see cref="PathSearch"/> has the rules.</summary>
public sealed class TrustAnchors
{
    private readonly ILookup<string, ParsedCertificate> _bySubject;

    public TrustAnchors(X509Certificate2Collection certificates)
    {
        ArgumentNullException.ThrowIfNull(certificates);
        Count = certificates.Count;
        _bySubject = ParsedCertificate.ParseDistinct(certificates).ToLookup(anchor => anchor.Subject);
    }

    public int Count { get; }

    internal SignatureCache Signatures { get; } = new();

    /// <exception cref="CryptographicException">The PEM text contains an invalid certificate.</exception>
    public static TrustAnchors FromPem(ReadOnlySpan<char> pem)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPem(pem);
        return new TrustAnchors(certificates);
    }

    /// <summary>Verifies the arguments of SslStream's validation callback. Returns the error, or null for a trusted
    /// certificate.</summary>
    public string? FindFault(X509Certificate2 certificate, X509Chain chain, CertificateUse use) =>
        Verify(PresentedChain.OfHandshake(certificate, chain), new VerifyOptions(use)).Fault;

    /// <summary>Returns whether a chain that ends in this certificate needs no further intermediate CA, because the
    /// certificate is a root or names a root of the bundle as its issuer. It verifies nothing.</summary>
    public bool IsEndOfChain(X509Certificate2 certificate)
    {
        var last = new ParsedCertificate(certificate);
        return last.IsSelfIssued || WithSubject(last.Issuer).Any(anchor => anchor.IsSelfIssued);
    }

    public ChainVerdict Verify(PresentedChain presented, VerifyOptions options) =>
        new PathSearch(this, presented, options).Run();

    internal IEnumerable<ParsedCertificate> WithSubject(string subject) => _bySubject[subject];

    internal bool Contains(ParsedCertificate certificate) =>
        WithSubject(certificate.Subject).Any(anchor => anchor.Hash == certificate.Hash);
}
