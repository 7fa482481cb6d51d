using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;
using Kv.Grpc;
using Kv.Server.Configuration;

namespace Kv.Server.Tls;

/// <summary>TLS for outgoing connections. The node presents its certificate and verifies the server's host name and CA,
/// using the system's CAs if none are configured. With auto TLS, every server is trusted, because self-signed
/// certificates have no common CA.</summary>
internal sealed class ClientTls(TlsFiles files, TlsMaterial material, TlsPolicy policy)
{
    private readonly CertificateRules _rules = new(files);

    /// <summary>Builds the options for one new connection from the current TLS files.</summary>
    /// <param name="host">The name or address that the server's certificate must match.</param>
    public async Task<SslClientAuthenticationOptions> OptionsForAsync(string host)
    {
        TlsSnapshot now = await material.CurrentAsync();
        return new SslClientAuthenticationOptions
        {
            TargetHost = host,
            ClientCertificateContext = now.Calling?.Context,
            CertificateChainPolicy = ChainPolicies.For(now.Authorities),
            EnabledSslProtocols = policy.Versions,
            CipherSuitesPolicy = policy.CipherSuites,
            AllowRenegotiation = false,
            AllowTlsResume = false, // verify each connection against the current files
            RemoteCertificateValidationCallback = (stream, shown, chain, errors) =>
                Accept(stream, host, shown as X509Certificate2, chain, errors, now),
        };
    }

    private bool Accept(
        object stream, string host, X509Certificate2? shown, X509Chain? chain, SslPolicyErrors errors, TlsSnapshot now)
    {
        if (files.IsSelfSigned)
            return true;
        if (shown is null || chain is null)
            throw new CertificateRefusedException("tls: server didn't provide a certificate", shown);
        if (!CertificateNames.MatchesHost(shown, host))
        {
            throw new CertificateRefusedException(
                $"tls: failed to verify certificate: x509: certificate is not valid for {host}", shown);
        }

        PresentedChain presented = now.Authorities is null
            ? RequirePathOfSystem(shown, chain, errors)
            : PresentedChain.OfHandshake(shown, chain);
        ShownChain accepted = _rules.Accept(presented, CertificateUse.Serving, now);
        if (stream is RevocableTlsStream revocable)
            material.Connections.Add(revocable, accepted, ConnectionKind.ToPeer, now);
        return true;
    }

    /// <summary>Returns the path that the platform has found to one of the system's CAs.</summary>
    private static PresentedChain RequirePathOfSystem(X509Certificate2 shown, X509Chain chain, SslPolicyErrors errors)
    {
        if (errors != SslPolicyErrors.None)
            throw new CertificateRefusedException($"{CertificateRules.UnknownAuthority}, or expired", shown);
        return new PresentedChain(chain.ChainElements.Select(element => element.Certificate), installed: []);
    }
}
