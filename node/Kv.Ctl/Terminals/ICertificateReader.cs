using System.Net.Security;
using Kv.Client.Tls;

namespace Kv.Ctl.Terminals;

/// <summary>Loads TLS files. Both methods throw an <see cref="IOException"/> with a message for the user.</summary>
public interface ICertificateReader
{
    /// <summary>The name that servers' certificates must have; null for the host of each endpoint.</summary>
    string? ServerName => null;

    TrustAnchors ReadAuthorities(string path);

    SslStreamCertificateContext ReadIdentity(string certificatePath, string keyPath);
}
