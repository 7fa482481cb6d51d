using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;
using Kv.Files;
using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Creates HTTP clients for a store and its token service. They trust the system's roots and the CAs in a
/// variable, which need not be roots. A store is not part of etcd's world, so a chain that Go would refuse is still
/// accepted if the platform accepts it, and the platform may download an issuer that the store does not send.
/// </summary>
public sealed class StoreConnections
{
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";

    private static readonly TimeSpan ConnectLimit = TimeSpan.FromSeconds(15);

    private readonly Authorities? _authorities;
    private readonly TimeSpan _callLimit;
    private readonly string _variable;

    /// <param name="fileVariable">A variable with the path of a CA bundle. It is used if <c>variable</c> is
    /// unset.</param>
    public StoreConnections(StoreSettings settings, string variable, string? fileVariable = null)
    {
        (_callLimit, _variable) = (settings.CallLimit, variable);
        if (settings.Variable(variable) is { } pem)
        {
            _authorities = Parse(pem)
                ?? throw new CommandFailedException($"{variable} (ca.crt in the Secret) must contain PEM certificates");
        }
        else if (fileVariable is not null && settings.Endpoint?.StartsWith("http:", StringComparison.Ordinal) != true
            && settings.Variable(fileVariable) is { } path)
        {
            _authorities = Parse(UserFile.Exists(path) ? UserFile.ReadText(path) : "")
                ?? throw new CommandFailedException(
                    $"{fileVariable} must name a file with PEM certificates, not {path}");
        }
    }

    public HttpClient Create() => new(CreateHandler()) { Timeout = _callLimit };

    public HttpMessageHandler CreateHandler()
    {
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false, ConnectTimeout = ConnectLimit };
        if (_authorities is not null)
            handler.SslOptions.RemoteCertificateValidationCallback = IsTrusted;
        return new FinalErrors(handler, _variable);
    }

    private bool IsTrusted(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        if (errors != SslPolicyErrors.RemoteCertificateChainErrors || chain is null)
            return errors == SslPolicyErrors.None;
        if (certificate is not X509Certificate2 leaf || _authorities is null)
            return false;
        string? fault = _authorities.Anchors.FindFault(leaf, chain, CertificateUse.Serving);
        if (fault is null || IsAcceptedByPlatform(leaf, chain, _authorities.Certificates))
            return true;
        throw new AuthenticationException($"the store's certificate is not trusted: {fault}"); // false would hide why
    }

    private static bool IsAcceptedByPlatform(X509Certificate2 leaf, X509Chain sent, X509Certificate2Collection roots)
    {
        using var chain = new X509Chain { ChainPolicy = ChainPolicies.TrustingNothing() };
        chain.ChainPolicy.CustomTrustStore.AddRange(roots);
        chain.ChainPolicy.ExtraStore.AddRange(sent.ChainPolicy.ExtraStore);
        chain.ChainPolicy.ApplicationPolicy.Add(new Oid(ServerAuthentication));
        return chain.Build(leaf);
    }

    private static Authorities? Parse(string pem)
    {
        try
        {
            var certificates = new X509Certificate2Collection();
            certificates.ImportFromPem(pem);
            return certificates.Count > 0 ? new Authorities(certificates, new TrustAnchors(certificates)) : null;
        }
        catch (CryptographicException)
        {
            return null;
        }
    }

    private sealed record Authorities(X509Certificate2Collection Certificates, TrustAnchors Anchors);

    /// <summary>Turns a rejected certificate or a proxy's login page into an error that is not retried. The SDKs would
    /// retry the certificate error like a network error, and treat the page as a success.</summary>
    private sealed class FinalErrors(HttpMessageHandler inner, string variable) : DelegatingHandler(inner)
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            try
            {
                HttpResponseMessage response = await base.SendAsync(request, cancellationToken);
                if (!IsWebPage(response))
                    return response;
                response.Dispose();
                throw new AuthenticationException(
                    $"{request.RequestUri?.Authority} answers with a web page; check the endpoint and any proxy");
            }
            catch (HttpRequestException fault) when (fault.InnerException is AuthenticationException tls)
            {
                throw new AuthenticationException(
                    $"{HandshakeFaults.CauseOf(tls).Message} (check the scheme and the host name; for a private CA, "
                    + $"set {variable}, or ca.crt in the Secret)");
            }
        }

        // Some stores label an empty body as HTML. A real response from a store has a request ID header.
        private static bool IsWebPage(HttpResponseMessage response) =>
            response is { StatusCode: HttpStatusCode.OK, Content.Headers: var content }
            && content is { ContentType.MediaType: "text/html", ContentLength: not 0 }
            && !response.Headers.NonValidated.Any(each =>
                each.Key.ToUpperInvariant() is "X-AMZ-REQUEST-ID" or "X-MS-REQUEST-ID" or "X-GUPLOADER-UPLOADID");
    }
}
