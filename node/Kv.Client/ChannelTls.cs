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
        TrustAnchors? anchors = authorities is null ? null : TrustAnchors.FromPem(authorities);
        tls.CertificateChainPolicy = ChainPolicies.For(anchors);
        tls.RemoteCertificateValidationCallback = (stream, shown, chain, errors) =>
            (anchors is null && errors == SslPolicyErrors.None)
            || RequireTrusted(((SslStream)stream).TargetHostName, anchors, shown, chain, errors);

        if (own is not null)
            tls.ClientCertificateContext = CertificateContexts.FromPem(own.CertificateChain, own.PrivateKey);

        return new GrpcChannelOptions { HttpHandler = handler, DisposeHttpClient = true };
    }

    /// <summary>Verifies a server's certificate for SslStream, and returns true.</summary>
    /// <param name="anchors">Null for the system's roots.</param>
    /// <param name="readInstalled">Returns intermediate CAs that the platform does not know. It is called only if the
    /// certificate is refused without them.</param>
    /// <exception cref="UntrustedServerException">The certificate is refused.</exception>
    public static bool RequireTrusted(
        string host,
        TrustAnchors? anchors,
        X509Certificate? shown,
        X509Chain? chain,
        SslPolicyErrors errors,
        Func<X509Certificate2Collection>? readInstalled = null)
    {
        if (shown is not X509Certificate2 certificate || chain is null)
            throw new UntrustedServerException("tls: the server sent no certificate");
        if (!CertificateNames.MatchesHost(certificate, host))
            throw new UntrustedServerException($"x509: certificate is not valid for {host}");
        if (anchors is not null && FindFault(anchors, certificate, chain, readInstalled) is { } fault)
            throw new UntrustedServerException(fault);
        if (anchors is null && errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors))
            throw new UntrustedServerException("x509: certificate signed by unknown authority, or expired");
        return true;
    }

    private static string? FindFault(
        TrustAnchors anchors, X509Certificate2 leaf, X509Chain chain, Func<X509Certificate2Collection>? readInstalled)
    {
        string? fault = anchors.FindFault(leaf, chain, CertificateUse.Serving);
        if (fault is null || readInstalled?.Invoke() is not { Count: > 0 } installed)
            return fault;
        var presented = new PresentedChain([leaf, .. chain.ChainPolicy.ExtraStore], installed);
        return anchors.Verify(presented, new VerifyOptions(CertificateUse.Serving)).Fault;
    }
}
