using System.Security.Cryptography.X509Certificates;

namespace Kv.Client.Tls;

/// <summary>SslStream always lets the platform build a chain before it calls the validation callback. By default, the
/// platform then downloads missing issuers from any URL that the other side's certificate names. Every TLS connection
/// to a member, a client or an API server must therefore use one of these policies.</summary>
public static class ChainPolicies
{
    /// <summary>For a connection that trusts the system's CAs, and so relies on the platform's verdict.</summary>
    public static X509ChainPolicy TrustingSystem() =>
        new() { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };

    /// <summary>For a connection that <see cref="TrustAnchors"/> verifies. The platform gets no CAs, because its
    /// verdict is ignored, and so it spends no time on their signatures.</summary>
    public static X509ChainPolicy TrustingNothing()
    {
        X509ChainPolicy policy = TrustingSystem();
        policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        return policy;
    }

    /// <param name="anchors">The connection's CA bundle, or null for the system's CAs.</param>
    public static X509ChainPolicy For(TrustAnchors? anchors) => anchors is null ? TrustingSystem() : TrustingNothing();
}
