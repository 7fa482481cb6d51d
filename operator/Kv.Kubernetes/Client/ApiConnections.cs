using System.Net;
using Kv.Client.Tls;
using Kv.Kubernetes.Configuration;
using Settings = k8s.KubernetesClientConfiguration;

namespace Kv.Kubernetes.Client;

/// <summary>Sends requests through the package KubernetesClient, which needs a new client whenever the credentials
/// change. Connections with pending requests are pinged, because a watch on a silently dropped connection would wait
/// forever. The lifetime of a connection is limited, so that changes of DNS and load balancers take effect.</summary>
internal sealed class ApiConnections(KubernetesClientConfiguration config) : IDisposable
{
    private static readonly TimeSpan ConnectMax = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PingEvery = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PingMax = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan LifeMax = TimeSpan.FromMinutes(10);

    private readonly Lock _lock = new();
    private RawClient? _client;
    private (string?, string?, string?, string?) _identity;
    private bool _isDisposed;

    /// <exception cref="k8s.Autorest.HttpOperationException">The response is an error.</exception>
    public Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage message, Settings login, CancellationToken cancellationToken) =>
        For(login).SendAsync(message, cancellationToken);

    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            _client?.Dispose();
        }
    }

    private RawClient For(Settings login)
    {
        var identity = (login.AccessToken, login.Username, login.Password, login.ClientCertificateData);
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);

            // The previous client is not disposed because it may have requests in flight. It closes its connections
            // when they become idle.
            if (_client is null || identity != _identity)
                (_client, _identity) = (Create(login), identity);
            return _client;
        }
    }

    private RawClient Create(Settings login) => new(new Settings
    {
        Host = config.Host.AbsoluteUri,
        SkipTlsVerify = config.SkipTlsVerify,
        TlsServerName = config.TlsServerName,
        UserAgent = "kv-operator",
        AccessToken = login.AccessToken,
        Username = login.Username,
        Password = login.Password,
        ClientCertificateData = login.ClientCertificateData,
        ClientCertificateKeyData = login.ClientCertificateKeyData,
        FirstMessageHandlerSetup = sockets => SetUp(sockets, login),
    });

    private void SetUp(SocketsHttpHandler sockets, Settings login)
    {
        sockets.ConnectTimeout = ConnectMax;
        sockets.KeepAlivePingDelay = PingEvery;
        sockets.KeepAlivePingTimeout = PingMax;
        sockets.PooledConnectionLifetime = LifeMax;
        sockets.AutomaticDecompression = DecompressionMethods.GZip;
        sockets.AllowAutoRedirect = false;
        sockets.UseCookies = false;
        sockets.ActivityHeadersPropagator = null;
        sockets.SslOptions.CertificateChainPolicy = ChainPolicies.TrustingSystem();
        if (config.Proxy is not null)
            sockets.Proxy = new WebProxy(config.Proxy);

        // We verify the server's certificate ourselves, because the check of KubernetesClient would also trust the
        // system's roots, and would never reread the CA file.
        if (config is { SkipTlsVerify: false, Authorities: { } authorities })
        {
            sockets.SslOptions.RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                authorities.Accept(certificate, chain, errors);
        }

        // We supply the client certificate ourselves, because KubernetesClient would send the certificate without its
        // issuers.
        if (RenewedCredential.ChainOf(login) is [var own, .. var issuers])
            sockets.SslOptions.ClientCertificateContext = CertificateContexts.Create(own, issuers);
    }

    /// <summary>Exposes the method of KubernetesClient that sends a raw request. The package's typed methods are not
    /// used, because they fail a whole list if one of its objects is unreadable.</summary>
    private sealed class RawClient(Settings settings) : k8s.Kubernetes(settings, new ErrorBodyLimit())
    {
        public Task<HttpResponseMessage> SendAsync(HttpRequestMessage message, CancellationToken cancellationToken) =>
            SendRequestRaw("", message, cancellationToken);
    }
}
