using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;
using Kv.Grpc;
using Kv.Server.Configuration;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Tls;

/// <summary>TLS for incoming connections, from either clients or peers.</summary>
internal sealed class ServerTls(
    TlsFiles files, TlsMaterial material, TlsPolicy policy, ILogger log, Action<ILogger, TlsRejection> reject)
    : IServerTls
{
    private readonly List<SslApplicationProtocol> _protocols = [.. GrpcServer.TlsProtocols];
    private readonly CertificateRules _rules = new(files);

    public bool IsForPeers { get; init; }

    public async Task<RevocableTlsStream> AuthenticateAsync(
        Stream connection, EndPoint? remote, CancellationToken cancellationToken)
    {
        var tls = new RevocableTlsStream(connection, remote, leaveOpen: true);
        try
        {
            await tls.AuthenticateAsServerAsync(OptionsFor(tls, await material.CurrentAsync()), cancellationToken);
            await CheckAddressAsync(tls, remote, cancellationToken);
            return tls;
        }
        catch (Exception fault)
        {
            if (fault is not OperationCanceledException)
                reject(log, TlsRejection.Of(remote, tls.TargetHostName, fault));
            await tls.DisposeAsync();
            throw;
        }
    }

    public void OnRefused(EndPoint? remote, string reason) => reject(log, new TlsRejection(remote, "", reason));

    private SslServerAuthenticationOptions OptionsFor(RevocableTlsStream tls, TlsSnapshot now)
    {
        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = now.Serving!.Context,
            ApplicationProtocols = _protocols,
            EnabledSslProtocols = policy.Versions,
            CipherSuitesPolicy = policy.CipherSuites,
            AllowRenegotiation = false,
        };
        if (!files.ChecksClients)
            return options;

        options.ClientCertificateRequired = true;
        options.AllowTlsResume = FullHandshakes.TryRequire(); // true only shares the context
        options.CertificateChainPolicy = ChainPolicies.TrustingNothing();
        options.RemoteCertificateValidationCallback = (_, shown, chain, _) =>
            Accept(tls, shown as X509Certificate2, chain, now);
        return options;
    }

    private bool Accept(RevocableTlsStream tls, X509Certificate2? shown, X509Chain? chain, TlsSnapshot now)
    {
        if (shown is null || chain is null)
            throw new CertificateRefusedException("tls: client didn't provide a certificate", shown);
        if (now.Authorities is null)
            throw new CertificateRefusedException(CertificateRules.UnknownAuthority, shown);
        ShownChain accepted = _rules.Accept(PresentedChain.OfHandshake(shown, chain), CertificateUse.Calling, now);
        material.Connections.Add(tls, accepted, IsForPeers ? ConnectionKind.FromPeer : ConnectionKind.FromClient, now);
        return true;
    }

    private async Task CheckAddressAsync(SslStream tls, EndPoint? remote, CancellationToken cancellationToken)
    {
        if (!files.ChecksAddresses || tls.RemoteCertificate is not X509Certificate2 certificate)
            return;
        if (await AddressCheck.Default.FindFaultAsync(certificate, remote, cancellationToken) is { } fault)
            throw new CertificateRefusedException(fault, certificate);
    }
}
