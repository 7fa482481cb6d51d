namespace Kv.Kubernetes.Configuration;

/// <summary>A credential with both a certificate and a token.</summary>
internal sealed class CombinedCredential(ICredential certificate, ICredential header) : ICredential
{
    public async ValueTask<ClientIdentity> GetAsync(CancellationToken cancellationToken)
    {
        var second = await header.GetAsync(cancellationToken);
        var first = await certificate.GetAsync(cancellationToken);
        return new ClientIdentity(second.Header, second.Certificates ?? first.Certificates);
    }

    public void Reject(ClientIdentity identity)
    {
        certificate.Reject(identity);
        header.Reject(identity);
    }
}
