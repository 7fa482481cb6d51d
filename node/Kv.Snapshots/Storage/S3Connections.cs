using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Amazon.Runtime;
using Kv.Primitives;

namespace Kv.Snapshots;

/// <summary>Creates HTTP clients for S3 and STS. They trust the system's roots and the CAs in S3_CA_PEM.</summary>
internal sealed class S3Connections : HttpClientFactory
{
    private static readonly TimeSpan ConnectLimit = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan CallLimit = TimeSpan.FromMinutes(2);

    private readonly X509Certificate2Collection _authorities = [];

    public S3Connections()
    {
        if (Environment.GetEnvironmentVariable("S3_CA_PEM") is not { Length: > 0 } pem)
            return;
        try
        {
            _authorities.ImportFromPem(pem);
        }
        catch (CryptographicException)
        {
            _authorities.Clear();
        }

        if (_authorities.Count == 0)
            throw new CommandFailedException("S3_CA_PEM (ca.crt in the Secret) must contain PEM certificates");
    }

    public override HttpClient CreateHttpClient(IClientConfig clientConfig) => Create();

    public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => true;

    public override bool DisposeHttpClientsAfterUse(IClientConfig clientConfig) => false;

    public HttpClient Create()
    {
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false, ConnectTimeout = ConnectLimit };
        if (_authorities.Count > 0)
            handler.SslOptions.RemoteCertificateValidationCallback = IsTrusted;
        return new HttpClient(new HandshakeErrors(handler)) { Timeout = CallLimit };
    }

    private bool IsTrusted(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        if (errors != SslPolicyErrors.RemoteCertificateChainErrors || chain is null)
            return errors == SslPolicyErrors.None;
        using var custom = new X509Chain { ChainPolicy = chain.ChainPolicy.Clone() };
        custom.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        custom.ChainPolicy.CustomTrustStore.AddRange(_authorities);
        return certificate is X509Certificate2 leaf && custom.Build(leaf);
    }

    /// <summary>Reports a rejected certificate at once. The SDK would retry it like a network error.</summary>
    private sealed class HandshakeErrors(HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            try
            {
                return await base.SendAsync(request, cancellationToken);
            }
            catch (HttpRequestException fault) when (fault.InnerException is AuthenticationException tls)
            {
                throw new AmazonClientException(
                    $"{tls.Message} (check the host name; for a private CA, set S3_CA_PEM, or ca.crt in the Secret)");
            }
        }
    }
}
