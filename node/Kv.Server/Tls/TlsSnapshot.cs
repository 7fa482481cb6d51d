using Kv.Client.Tls;
using Kv.Server.Crypto;

namespace Kv.Server.Tls;

/// <summary>The parsed TLS files at one point in time. A value is null if its file is not configured.</summary>
/// <param name="Serving">The certificate for incoming connections.</param>
/// <param name="Calling">The certificate for outgoing connections.</param>
internal sealed record TlsSnapshot(
    TlsIdentity? Serving, TlsIdentity? Calling, TrustAnchors? Authorities, RevokedCertificates? Revoked)
{
    public TrustFiles Trust => new(Authorities, Revoked);
}
