using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Security.Authentication;
using System.Security.Cryptography;
using Kv.Client.Tls;
using Kv.Grpc;

namespace Kv.Peers.Outbound;

/// <summary>The HTTP client for peers. It uses HTTP/1.1, as etcd does.</summary>
public sealed class PeerHttp : IDisposable
{
    private const int TcpKeepAliveSeconds = 30;
    private const int ProcessDigits = 32;

    // As in etcd, a TLS handshake has its own limit. With little CPU it takes longer than any dial.
    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(10);

    private readonly HttpMessageInvoker _http;
    private readonly HttpMessageInvoker _streams;
    private readonly (string Name, string Value)[] _identity;

    public PeerHttp(IPeerMember member, PeerTransportOptions options)
    {
        _identity =
        [
            (PeerHeaders.From, member.Id.ToString()),
            (PeerHeaders.Process, Process),
            (PeerHeaders.Version, member.Versions.Server),
            (PeerHeaders.MinClusterVersion, PeerHeaders.OldestCluster),
            (PeerHeaders.ClusterId, PeerHeaders.ToText(member.ClusterId)),
            (PeerHeaders.PeerUrls, string.Join(',', options.PeerUrls)),
        ];
        if (options.Pod.Length > 0)
            _identity = [.. _identity, (PeerHeaders.Pod, options.Pod)];
        _http = new HttpMessageInvoker(CreateSockets(options.DialTimeout, options.Tls));
        _streams = new HttpMessageInvoker(CreateSockets(options.DialTimeout, options.Tls, isPolled: true));
    }

    /// <summary>Tells this process from others that run on a copy of its data.</summary>
    public string Process { get; } = RandomNumberGenerator.GetHexString(ProcessDigits, lowercase: true);

    /// <summary>Creates a request with this member's identity headers.</summary>
    public HttpRequestMessage Create(HttpMethod method, Uri peer, string path)
    {
        HttpRequestMessage request = CreateAnonymous(method, peer, path);
        foreach ((string name, string value) in _identity)
            request.Headers.TryAddWithoutValidation(name, value);
        return request;
    }

    /// <summary>Creates a request without identity headers.</summary>
    public static HttpRequestMessage CreateAnonymous(HttpMethod method, Uri peer, string path) =>
        new(method, new Uri(peer, path))
        {
            Version = HttpVersion.Version11,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };

    /// <summary>Sends a request and returns once the response headers have arrived.</summary>
    /// <exception cref="HttpRequestException">The peer is unreachable or its response is not valid HTTP.</exception>
    /// <exception cref="OperationCanceledException">The call was cancelled or the handshake timed out.</exception>
    public Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
        _http.SendAsync(request, cancellationToken);

    /// <summary>Like <see cref="SendAsync"/>, but reads continue on the thread that polls the sockets. That saves a
    /// thread switch per message, and the caller must never block.</summary>
    public Task<HttpResponseMessage> OpenStreamAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
        _streams.SendAsync(request, cancellationToken);

    public void Dispose()
    {
        _http.Dispose();
        _streams.Dispose();
    }

    /// <summary>Creates a handler for peer connections, which uses TLS for https URLs.</summary>
    public static SocketsHttpHandler CreateSockets(
        TimeSpan dialTimeout, Func<string, Task<SslClientAuthenticationOptions>>? tls, bool isPolled = false) => new()
        {
            ConnectTimeout = dialTimeout + HandshakeTimeout,
            ConnectCallback = (context, cancellationToken) =>
                ConnectAsync(context, dialTimeout, tls, isPolled, cancellationToken),
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            ActivityHeadersPropagator = null,
            MaxResponseDrainSize = 0, // a stream never ends, so do not try to drain it
            PlaintextStreamFilter = static (context, _) =>
                ValueTask.FromResult<Stream>(new ReadAheadStream(context.PlaintextStream)),
        };

    /// <summary>The time that a new connection to the URL may need after the dial.</summary>
    internal static TimeSpan HandshakeTimeoutOf(Uri url) =>
        url.Scheme == Uri.UriSchemeHttps ? HandshakeTimeout : TimeSpan.Zero;

    /// <summary>Describes a failed request. If a peer closes the connection, .NET gives only a general text. With TLS
    /// 1.3, that is also all that a member sees when its certificate is refused.</summary>
    internal static string Describe(Exception fault, Uri url)
    {
        bool isClosed = fault is HttpRequestException
        {
            HttpRequestError: HttpRequestError.Unknown or HttpRequestError.ResponseEnded,
            InnerException: IOException or ObjectDisposedException,
        };
        if (!isClosed)
            return fault.Message;
        return url.Scheme == Uri.UriSchemeHttps
            ? "the peer closed the connection; it may not accept this member's certificate, and its log then says why"
            : "the peer closed the connection; if it uses TLS, its peer URL must begin with https://";
    }

    /// <summary>Sends small writes at once, and detects a dead host on an idle connection.</summary>
    public static void ConfigureTcp(Socket socket)
    {
        socket.NoDelay = true;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, optionValue: true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, TcpKeepAliveSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, TcpKeepAliveSeconds);
    }

    // SocketsHttpHandler uses fixed TLS options for all connections, but certificates can change. So the handshake is
    // done here, and the handler skips its own.
    private static async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context,
        TimeSpan dialTimeout,
        Func<string, Task<SslClientAuthenticationOptions>>? tls,
        bool isPolled,
        CancellationToken cancellationToken)
    {
        (EndPoint address, string host) = PeerUrl.Locate(context.DnsEndPoint);
        var plain = new NetworkStream(await DialAsync(address, dialTimeout, cancellationToken), ownsSocket: true);
        bool isSecured = tls is not null && context.InitialRequestMessage.RequestUri!.Scheme == Uri.UriSchemeHttps;
        Stream stream = isSecured ? await SecureAsync(plain, () => tls!(host), cancellationToken) : plain;
        if (isPolled)
            TryContinueOnPollingThread(plain.Socket);
        return stream;
    }

    private static async Task<Socket> DialAsync(EndPoint address, TimeSpan limit, CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(limit);
        try
        {
            return await PeerConnector.ConnectAsync(address, timeout.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new TimeoutException("the name lookup or the connection timed out");
        }
    }

    // Without this, three members take 15% more CPU for the puts of one client. The setter is private, but the
    // runtime's public switch is for all sockets of the process, and most of their readers may block.
    private static void TryContinueOnPollingThread(Socket socket)
    {
        try
        {
            SetPreferInlineCompletions(socket, value: true);
        }
        catch (MissingMemberException)
        {
            // This runtime has no such setter, so reads continue in the thread pool.
        }
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_PreferInlineCompletions")]
    private static extern void SetPreferInlineCompletions(Socket socket, bool value);

    private static async Task<Stream> SecureAsync(
        NetworkStream plain, Func<Task<SslClientAuthenticationOptions>> options, CancellationToken cancellationToken)
    {
        var secured = new RevocableTlsStream(plain, plain.Socket.RemoteEndPoint, leaveOpen: false)
        {
            // Only the serving side can drain a connection, so it gets the time of the earlier steps.
            OnClosing = step =>
            {
                if (step == CloseStep.Abort)
                    plain.Socket.Dispose();
            },
        };
        try
        {
            await secured.AuthenticateAsClientAsync(await options(), cancellationToken);
            return secured;
        }
        catch (Exception fault)
        {
            await secured.DisposeAsync();
            if (fault is AuthenticationException)
                throw new AuthenticationException(HandshakeFaults.CauseOf(fault).Message, fault);
            throw;
        }
    }
}
