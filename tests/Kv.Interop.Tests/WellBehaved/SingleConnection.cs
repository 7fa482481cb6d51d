using System.Net;
using System.Net.Sockets;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;

namespace Kv.Interop.Tests.WellBehaved;

/// <summary>A gRPC client that connects once. If the member closes the connection, all later calls fail, so a
/// reconnect cannot hide the loss. Methods are named "Service/Method" in etcdserverpb.</summary>
public sealed class SingleConnection : IDisposable
{
    private static readonly TimeSpan ConnectMax = TimeSpan.FromSeconds(60);

    private readonly HttpClient _client;
    private readonly Func<Socket, Stream> _link;
    private int _connectCount;

    /// <param name="link">Wraps the socket, for example in a <see cref="SlowLink"/>.</param>
    public SingleConnection(NodeProcess member, Func<Socket, Stream>? link = null)
    {
        Member = member;
        _link = link ?? (socket => new NetworkStream(socket, ownsSocket: true));
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            SslOptions = { RemoteCertificateValidationCallback = (_, shown, _, _) => shown is not null },
            PooledConnectionIdleTimeout = Timeout.InfiniteTimeSpan,
            ConnectCallback = (_, cancellationToken) => DialAsync(cancellationToken),
        };
        Uri url = member.Settings.TlsAddress is { } secured ? new Uri($"https://{secured}") : member.Url;
        _client = new HttpClient(handler) { BaseAddress = url, Timeout = Timeout.InfiniteTimeSpan };
    }

    public NodeProcess Member { get; }

    /// <summary>Connects now instead of at the first call, or checks that the connection still works.</summary>
    public async Task CheckAsync()
    {
        using var deadline = new CancellationTokenSource(ConnectMax);
        await CallAsync<StatusResponse>("Maintenance/Status", new StatusRequest(), deadline.Token);
    }

    /// <summary>Makes a unary call. An error status throws <see cref="ApiException"/>.</summary>
    public async Task<T> CallAsync<T>(string method, IMessage request, CancellationToken cancellationToken)
        where T : IMessage<T>, new()
    {
        using OpenCall call = Start(method, request);
        T response = await call.ReadAsync<T>(cancellationToken);
        RawAnswer end = await call.ReadEndAsync(cancellationToken);
        Assert.True(end.Succeeded, $"The status after a response is {end.Code}: {end.Detail}");
        return response;
    }

    /// <summary>Starts a call that has one request.</summary>
    public OpenCall Start(string method, IMessage request) =>
        new(_client, method, new ByteArrayContent(RawGrpc.Frame(request.ToByteArray())));

    /// <summary>Opens a bidirectional stream.</summary>
    public OpenCall Open(string method) => new(_client, method, new OpenRequestBody());

    public void Dispose() => _client.Dispose();

    private async ValueTask<Stream> DialAsync(CancellationToken cancellationToken)
    {
        if (Interlocked.Increment(ref _connectCount) > 1)
            throw new IOException("The client has lost its connection.");

        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(IPEndPoint.Parse(_client.BaseAddress!.Authority), cancellationToken);
            return _link(socket);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
