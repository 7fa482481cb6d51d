using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Primitives;

namespace Kv.Snapshots;

/// <summary>Creates HTTP clients for a store and its token service. They trust the system's roots and the CAs in a
/// variable.</summary>
public sealed class StoreConnections
{
    private static readonly TimeSpan ConnectLimit = TimeSpan.FromSeconds(15);

    private readonly X509Certificate2Collection _authorities = [];
    private readonly TimeSpan _callLimit;
    private readonly string _variable;

    public StoreConnections(StoreSettings settings, string variable)
    {
        (_callLimit, _variable) = (settings.CallLimit, variable);
        if (settings.Variable(variable) is not { } pem)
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
            throw new CommandFailedException($"{variable} (ca.crt in the Secret) must contain PEM certificates");
    }

    public HttpClient Create() => new(CreateHandler()) { Timeout = _callLimit };

    public HttpMessageHandler CreateHandler()
    {
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false, ConnectTimeout = ConnectLimit };
        if (_authorities.Count > 0)
            handler.SslOptions.RemoteCertificateValidationCallback = IsTrusted;
        return new HandshakeErrors(handler, _variable);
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

    /// <summary>Reports a rejected certificate at once. The SDKs would retry it like a network error.</summary>
    private sealed class HandshakeErrors(HttpMessageHandler inner, string variable) : DelegatingHandler(inner)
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
                throw new AuthenticationException(
                    $"{tls.Message} (check the host name; for a private CA, set {variable}, or ca.crt in the Secret)");
            }
        }
    }
}
