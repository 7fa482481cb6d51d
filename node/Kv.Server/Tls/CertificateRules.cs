using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;
using Kv.Server.Configuration;

namespace Kv.Server.Tls;

/// <summary>Validates remote certificates on incoming and outgoing connections. A certificate must chain to a trusted
/// CA, must not be revoked, and must match the allowed names. Error texts match etcd's.</summary>
internal sealed class CertificateRules(TlsFiles files)
{
    public const string UnknownAuthority =
        "tls: failed to verify certificate: x509: certificate signed by unknown authority";

    /// <summary>Accepts a certificate, and returns what is needed to check it again when the files change.</summary>
    /// <exception cref="CertificateRefusedException">The certificate is refused.</exception>
    public ShownChain Accept(PresentedChain presented, CertificateUse use, TlsSnapshot now)
    {
        X509Certificate2 leaf = presented.Leaf.Certificate;
        ChainVerdict verdict = now.Trust.Verify(presented, new VerifyOptions(use));
        if (verdict.Fault is not null)
            throw new CertificateRefusedException(verdict.Fault, leaf);
        if (!HasAllowedNames(leaf))
            throw new CertificateRefusedException("client certificate authentication failed", leaf);
        return ShownChain.OfRemote(presented, verdict.Path, use);
    }

    private bool HasAllowedNames(X509Certificate2 certificate)
    {
        bool isAllowed = files.AllowedNames.Count == 0
            || files.AllowedNames.Contains(CertificateNames.CommonName(certificate));
        bool isForAllowed = files.AllowedHosts.Count == 0
            || files.AllowedHosts.Any(host => CertificateNames.MatchesHost(certificate, host));
        return isAllowed && isForAllowed;
    }
}
