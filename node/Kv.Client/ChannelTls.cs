using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Client.Tls;

namespace Kv.Client;

/// <summary>Configures a channel from PEM texts. Grpc.Net.Client rejects SslCredentials that have arguments.</summary>
public static class ChannelTls
{
    /// <param name="authorities">The CA bundle, or null for the system's roots.</param>
    /// <param name="own">The client certificate, if any.</param>
    public static GrpcChannelOptions CreateOptions(string? authorities, KeyCertificatePair? own)
    {
        SocketsHttpHandler handler = ClientChannel.CreateHandler();
        SslClientAuthenticationOptions tls = handler.SslOptions;
        if (authorities is not null)
        {
            var anchors = TrustAnchors.FromPem(authorities);
            tls.CertificateChainPolicy = anchors.NewPolicy();
            tls.RemoteCertificateValidationCallback = (stream, shown, chain, _) =>
                shown is X509Certificate2 certificate && chain is not null
                && CertificateNames.MatchesHost(certificate, ((SslStream)stream).TargetHostName)
                && anchors.FindFault(certificate, chain, CertificateUse.Serving) is null;
        }

        if (own is not null)
        {
            // Send the whole chain: the server may trust only the issuer of the last certificate.
            var chain = new X509Certificate2Collection();
            chain.ImportFromPem(own.CertificateChain);
            tls.ClientCertificateContext = SslStreamCertificateContext.Create(
                X509Certificate2.CreateFromPem(own.CertificateChain, own.PrivateKey), chain, offline: true);
        }

        return new GrpcChannelOptions { HttpHandler = handler, DisposeHttpClient = true };
    }
}
