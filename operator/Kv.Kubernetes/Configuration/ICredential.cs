using System.Net.Http.Headers;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Kubernetes.Configuration;

/// <summary>Authenticates the client. It is queried before every request, so expiring tokens and certificates can be
/// replaced without a restart.</summary>
public interface ICredential
{
    /// <exception cref="KubeConfigException">The credential cannot be obtained.</exception>
    ValueTask<ClientIdentity> GetAsync(CancellationToken cancellationToken);

    /// <summary>Invalidates a cached identity after the server answered 401 to it.</summary>
    void Reject(ClientIdentity identity);
}

/// <summary>The credentials of a request: a header, a certificate chain, both or neither.</summary>
public sealed record ClientIdentity(AuthenticationHeaderValue? Header, X509Certificate2Collection? Certificates)
{
    public static ClientIdentity Anonymous { get; } = new(Header: null, Certificates: null);
}
