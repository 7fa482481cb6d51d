using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;
using Kv.Grpc;
using Kv.Primitives;
using Kv.Server.Configuration;
using Kv.Server.Gateway;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Server.Http;

/// <summary>Handles non-gRPC requests on client URLs: the endpoints of <see cref="MonitoringEndpoints"/> and, if
/// enabled, the JSON gateway.</summary>
/// <param name="isAuthOn">Whether auth is enabled.</param>
internal sealed class ClientHttpHandler(
    MonitoringEndpoints site, JsonGateway? gateway, NodeConfiguration configuration, Func<bool> isAuthOn)
{
    private const int SmallBodyBytesMax = 64 * 1024;
    private const int PagesPerTurn = 8;

    // The first sentence is etcd's. Clients such as Apache APISIX look for it.
    private const string NamedCertificate =
        "CommonName of client sending a request against gateway will be ignored and not used as expected. The JSON "
        + "gateway cannot authenticate by a certificate. Use a client certificate without a common name, and log in "
        + "with a password.";

    private readonly HttpAccess _access = new(configuration.Http);
    private readonly PlainHttpMethod _pages = PlainHttpBridge.ToMethod(
        (request, cancellationToken) => site.AnswerClientAsync(request, configuration.Http, cancellationToken));

    private int _pageCount;

    public async ValueTask AnswerAsync(PlainHttpCall call)
    {
        // Otherwise a connection with pipelined requests would keep its thread until it has answered them all. A page
        // takes less time than a change of threads, so only some of the pages make one.
        bool isPage = gateway is null || !GatewayRoutes.Owns(call.Path);
        bool keepsThread = isPage && Interlocked.Increment(ref _pageCount) % PagesPerTurn != 0;
        if (call.RequestHeaders.ContentLength > SmallBodyBytesMax)
            await BulkLane.Shared;
        else if (!call.IsHttp2 && !keepsThread)
            await Task.Yield();

        if (isPage)
        {
            await _pages(call);
            return;
        }

        PlainRequest request = PlainHttpBridge.ToRequest(call);
        if ((_access.Refuse(request) ?? RefuseName(call)) is { } refused)
        {
            await PlainHttpBridge.GiveAsync(call, refused);
            return;
        }

        foreach ((string name, string value) in _access.OriginHeaders(request))
            call.ResponseHeaders[name] = value;
        if (call.Method == "OPTIONS")
            await PlainHttpBridge.GiveAsync(call, HttpAccess.Preflight);
        else
            await gateway!.AnswerAsync(call);
    }

    // Over gRPC, the certificate's common name identifies the user. The gateway ignores it, so return an explicit error
    // to a client that may rely on it.
    private PlainResponse? RefuseName(PlainHttpCall call)
    {
        if (!configuration.Tls.Client.RequiresCertificates || !isAuthOn())
            return null;
        X509Certificate2? certificate = call.Features.Get<ITlsConnectionFeature>()?.ClientCertificate;
        return certificate is null || CertificateNames.CommonName(certificate).Length == 0
            ? null
            : PlainResponse.Refuse(400, NamedCertificate);
    }
}
