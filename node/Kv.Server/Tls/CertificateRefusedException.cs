using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;

namespace Kv.Server.Tls;

/// <summary>The remote side's certificate is missing or was rejected.</summary>
internal sealed class CertificateRefusedException(string message, X509Certificate2? shown)
    : AuthenticationException(message)
{
    public bool HasCertificate { get; } = shown is not null;

    // Copied now, because the certificate is disposed after the handshake.
    public IReadOnlyList<string> Addresses { get; } =
        shown is null ? [] : [.. CertificateNames.Addresses(shown).Select(address => address.ToString())];

    public IReadOnlyList<string> Names { get; } = shown is null ? [] : CertificateNames.DnsNames(shown);
}
