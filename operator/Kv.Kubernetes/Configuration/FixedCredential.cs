using System.Net.Http.Headers;
using System.Text;

namespace Kv.Kubernetes.Configuration;

/// <summary>A token, password or certificate that was given once and never changes.</summary>
public sealed class FixedCredential(ClientIdentity identity) : ICredential
{
    public static FixedCredential Anonymous { get; } = new(ClientIdentity.Anonymous);

    public static FixedCredential OfToken(string token) => new(OfHeader(Bearer(token)));

    public static FixedCredential OfPassword(string user, string password)
    {
        string pair = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}"));
        return new FixedCredential(OfHeader(new AuthenticationHeaderValue("Basic", pair)));
    }

    public ValueTask<ClientIdentity> GetAsync(CancellationToken cancellationToken) => ValueTask.FromResult(identity);

    public void Reject(ClientIdentity identity)
    {
        // There is nothing to refresh: the retry sends the same credential, and the caller gets the error.
    }

    internal static AuthenticationHeaderValue Bearer(string token) => new("Bearer", token);

    private static ClientIdentity OfHeader(AuthenticationHeaderValue header) => new(header, Certificates: null);
}
