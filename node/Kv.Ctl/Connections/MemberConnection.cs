using System.Net.Security;
using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Health.V1;
using Kv.Client;
using Kv.Ctl.Options;
using Kv.Ctl.Parsing;

namespace Kv.Ctl.Connections;

/// <summary>The gRPC channel to one endpoint.</summary>
internal sealed class MemberConnection : IDisposable
{
    private const int DefaultSendBytesMax = 2 * 1024 * 1024;

    // Servers close connections that ping too often. Go's gRPC client has the same lower bound.
    private static readonly TimeSpan PingIntervalMin = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(20);
    private static readonly MethodFactory Unlimited = new(int.MaxValue, int.MaxValue);

    private readonly EndpointAddress _address;
    private readonly SocketsHttpHandler _handler;
    private readonly ClientChannel _channel;
    private readonly MethodFactory _methods;
    private readonly TlsSettings _tls;
    private volatile bool _hasResponded;

    public MemberConnection(string endpoint, ClientSettings settings)
    {
        Arguments flags = settings.Flags;
        Endpoint = endpoint;
        _tls = settings.Tls;
        _address = EndpointAddress.Parse(endpoint, settings.Tls.IsRequested);
        _handler = new SocketsHttpHandler
        {
            ActivityHeadersPropagator = null,
            AllowAutoRedirect = false,
            ConnectCallback = ConnectAsync,
            ConnectTimeout = ConnectTimeout,
            EnableMultipleHttp2Connections = true,
            KeepAlivePingDelay = ToPingTime(flags.Duration(GlobalFlags.KeepAliveTime), PingIntervalMin),
            KeepAlivePingTimeout = ToPingTime(flags.Duration(GlobalFlags.KeepAliveTimeout), TimeSpan.FromSeconds(1)),
            KeepAlivePingPolicy = HttpKeepAlivePingPolicy.WithActiveRequests,
            PlaintextStreamFilter = settings.Endpoints.Count == 1 ? AddGate : null,
            SslOptions = _tls.CreateOptions(Host),
            UseCookies = false,
            UseProxy = false,
        };
        _channel = new ClientChannel(_address.Url, new() { HttpHandler = _handler, MaxReceiveMessageSize = null });
        _methods = new MethodFactory(
            ToLimit(flags.Number(GlobalFlags.SendBytesMax)) ?? DefaultSendBytesMax,
            ToLimit(flags.Number(GlobalFlags.ReceiveBytesMax)) ?? int.MaxValue);
    }

    public string Endpoint { get; }

    /// <summary>Why the last attempt to connect failed; null if it succeeded.</summary>
    public string? LastError { get; private set; } = "no response";

    /// <summary>Whether the server has ever shown that it speaks HTTP/2. Until then it has received no request of the
    /// command: the only endpoint has a <see cref="PrefaceGate"/>, and one of several is checked first.</summary>
    public bool HasResponded => _hasResponded;

    private string Host => _address.Url.IdnHost.TrimEnd('.');

    public async Task<TResponse> CallAsync<TRequest, TResponse>(
        Rpc<TRequest, TResponse> rpc, TRequest request, CallOptions options)
        where TRequest : class, IMessage
        where TResponse : class, IMessage, new() =>
        (TResponse)await _channel.Direct.Unary(_methods.Unary(rpc), options, request);

    public AsyncServerStreamingCall<TResponse> OpenStream<TRequest, TResponse>(
        Rpc<TRequest, TResponse> rpc, TRequest request, CallOptions options)
        where TRequest : class, IMessage
        where TResponse : class, IMessage, new() =>
        _channel.Direct.ServerStreaming(_methods.Streaming(MethodType.ServerStreaming, rpc), options, request);

    public AsyncDuplexStreamingCall<IMessage, TResponse> OpenDuplex<TRequest, TResponse>(
        Rpc<TRequest, TResponse> rpc, CallOptions options)
        where TRequest : class, IMessage
        where TResponse : class, IMessage, new() =>
        _channel.Direct.DuplexStreaming(_methods.Streaming(MethodType.DuplexStreaming, rpc), options);

    /// <summary>Returns whether the server responds to gRPC, even with an error. An open socket is not enough: the
    /// kernel accepts connections for a frozen process.</summary>
    public async Task<bool> RespondsAsync(CancellationToken cancellationToken)
    {
        string? error = null;
        try
        {
            var options = new CallOptions(cancellationToken: cancellationToken);
            await _channel.Direct.Unary(Unlimited.Unary(Rpc.Check), options, new HealthCheckRequest());
        }
        catch (RpcException failure)
        {
            if (cancellationToken.IsCancellationRequested)
                return false;
            if (failure.Status.DebugException is { } cause)
                error = ConnectionHint.For(cause, _address.Url, _tls.HasCertificate);
        }

        LastError = error;
        if (error is null)
            _hasResponded = true;
        return error is null;
    }

    public async Task<string> GetMetricsAsync(CancellationToken cancellationToken)
    {
        using var http = new HttpClient(_handler, disposeHandler: false);
        return await http.GetStringAsync(new Uri(_address.Url, "/metrics"), cancellationToken);
    }

    public void Dispose()
    {
        _channel.Dispose();
        _handler.Dispose();
    }

    private static int? ToLimit(long bytes) => bytes > 0 ? int.CreateSaturating(bytes) : null;

    private static TimeSpan ToPingTime(TimeSpan requested, TimeSpan min) =>
        requested <= TimeSpan.Zero
            ? Timeout.InfiniteTimeSpan
            : TimeSpan.FromTicks(Math.Max(requested.Ticks, min.Ticks));

    private ValueTask<Stream> AddGate(SocketsHttpPlaintextStreamFilterContext context, CancellationToken _) => new(
        _hasResponded || context.NegotiatedHttpVersion.Major != 2
            ? context.PlaintextStream
            : new PrefaceGate(context.PlaintextStream, () => _hasResponded = true));

    // Like Go's client, a long command reconnects with its renewed certificate. The handler's TLS options are fixed,
    // but it skips its own handshake if it gets a TLS stream.
    private async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        if (_address.Url.Scheme != Uri.UriSchemeHttps || _tls.FindRenewal() is not { } renewed)
            return await DialAsync(cancellationToken);
        SslClientAuthenticationOptions options = _tls.CreateOptions(Host);
        (options.TargetHost, options.ClientCertificateContext) = (Host, renewed);
        if (context.InitialRequestMessage.Version.Major == 2)
            options.ApplicationProtocols = [SslApplicationProtocol.Http2];
        var secured = new SslStream(await DialAsync(cancellationToken));
        try
        {
            await secured.AuthenticateAsClientAsync(options, cancellationToken);
            return secured;
        }
        catch
        {
            await secured.DisposeAsync();
            throw;
        }
    }

    private async ValueTask<Stream> DialAsync(CancellationToken cancellationToken)
    {
        Socket socket = _address.Socket is UnixDomainSocketEndPoint
            ? new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
            : new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(_address.Socket, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
