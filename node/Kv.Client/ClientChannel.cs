using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Kv.Client.Tls;

namespace Kv.Client;

/// <summary>A <see cref="GrpcChannel"/> to one member. Use it for every client: it ignores proxy variables, reconnects
/// on the next call without backoff, and reports failures as <see cref="FailureInterceptor"/> describes.</summary>
public sealed class ClientChannel : ChannelBase, IDisposable
{
    private readonly GrpcChannel _channel;
    private readonly CallInvoker _invoker;

    public ClientChannel(string address, GrpcChannelOptions? options = null)
        : this(new Uri(address), options)
    {
    }

    /// <param name="options">The channel modifies this object, so it cannot be used for another channel.</param>
    public ClientChannel(Uri address, GrpcChannelOptions? options = null)
        : base(address.Authority)
    {
        options ??= new GrpcChannelOptions();
        options.DisposeHttpClient |= options.HttpHandler is null;
        options.HttpHandler = new OpaqueHandler(options.HttpHandler ?? CreateHandler());
        _channel = GrpcChannel.ForAddress(address, options);
        _invoker = _channel.Intercept(new FailureInterceptor());
        Direct = new DirectCalls(_channel);
    }

    public DirectCalls Direct { get; }

    /// <summary>Creates the default handler, for callers that need to adjust it.</summary>
    public static SocketsHttpHandler CreateHandler() => new()
    {
        ActivityHeadersPropagator = null,
        AllowAutoRedirect = false,
        ConnectTimeout = TimeSpan.FromSeconds(5),
        EnableMultipleHttp2Connections = true,
        PooledConnectionIdleTimeout = Timeout.InfiniteTimeSpan,
        SslOptions = { CertificateChainPolicy = ChainPolicies.TrustingSystem() },
        UseCookies = false,
        UseProxy = false,
    };

    public override CallInvoker CreateCallInvoker() => _invoker;

    /// <summary>Cancels the calls in flight.</summary>
    public void Dispose() => _channel.Dispose();

    /// <summary>If Grpc.Net.Client finds a SocketsHttpHandler, even inside a DelegatingHandler, it opens the sockets
    /// itself and backs off for up to two minutes after a failure. A restarted member would look down for that long.
    /// </summary>
    private sealed class OpaqueHandler(HttpMessageHandler inner) : HttpMessageHandler
    {
        private readonly HttpMessageInvoker _inner = new(inner);

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            try
            {
                return await _inner.SendAsync(request, cancellationToken).ConfigureAwait(false);
            }
            catch (OperationCanceledException fault) when (fault.InnerException is TimeoutException timeout)
            {
                // SocketsHttpHandler reports its ConnectTimeout as a cancellation.
                throw new HttpRequestException(
                    HttpRequestError.ConnectionError, "timed out while connecting:", timeout);
            }
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing)
                _inner.Dispose();
            base.Dispose(disposing);
        }
    }
}
