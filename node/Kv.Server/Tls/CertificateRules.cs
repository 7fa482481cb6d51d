using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;
using Kv.Server.Configuration;

namespace Kv.Server.Tls;

/// <summary>Validates remote certificates on incoming and outgoing connections. A certificate must chain to a trusted
/// CA, must not be revoked, and must match the allowed names. Error texts match etcd's.</summary>
internal sealed class CertificateRules(TlsFiles files)
{
    /// <summary>Returns why the certificate is rejected, or null if it is accepted.</summary>
    /// <param name="chain">The chain built with the CAs in <paramref name="now"/>.</param>
    public string? FindFault(X509Certificate2 certificate, X509Chain chain, CertificateUse use, TlsSnapshot now)
    {
        string? fault = now.Authorities is null
            ? "x509: certificate signed by unknown authority"
            : now.Authorities.FindFault(certificate, chain, use);
        return fault is null
            ? FindFaultBesides(certificate, chain, now)
            : $"tls: failed to verify certificate: {fault}";
    }

    /// <summary>Checks allowed names and revocation for a certificate whose CA is trusted. Returns the error, or null.
    /// </summary>
    public string? FindFaultBesides(X509Certificate2 certificate, X509Chain chain, TlsSnapshot now)
    {
        bool isAllowed = files.AllowedNames.Count == 0
            || files.AllowedNames.Contains(CertificateNames.CommonName(certificate));
        bool isForAllowed = files.AllowedHosts.Count == 0
            || files.AllowedHosts.Any(host => CertificateNames.MatchesHost(certificate, host));
        if (!isAllowed || !isForAllowed)
            return "client certificate authentication failed";

        X509ChainElement? revoked = now.Revoked is null
            ? null
            : chain.ChainElements.FirstOrDefault(element => now.Revoked.Contains(element.Certificate));
        return revoked is null
            ? null
            : $"transport: certificate serial {revoked.Certificate.SerialNumber.ToLowerInvariant()} revoked";
    }
}
