using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Kv.Raft;
using Kv.Testing;

namespace Kv.Node.Tests.Peers;

/// <summary>A peer with little CPU needs a long time to respond, because it first connects back to confirm this
/// process. Each further connection takes CPU from that handshake.</summary>
public sealed class SlowHandshakeTests : IAsyncLifetime
{
    private static readonly NodeId Other = new(2);

    private readonly ManualTime _time = new();
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly TestCertificate _certificate = new TestAuthority("peers").Issue("peer");
    private readonly ConcurrentBag<SslStream> _connections = [];
    private PeerNode _node = null!;
    private int _handshakes;

    public async ValueTask InitializeAsync()
    {
        _listener.Start();
        _node = await PeerNode.StartAsync(1, options => options with
        {
            Time = _time,
            Tls = BeginHandshake,
            DialTimeout = PeerNode.WaitTimeout,
            ReadTimeout = PeerNode.WaitTimeout,
        });
        _node.Transport.AddPeer(Other, [$"https://{_listener.LocalEndpoint}"]);
    }

    public async ValueTask DisposeAsync()
    {
        await _node.DisposeAsync();
        _listener.Dispose();
        foreach (SslStream connection in _connections)
            await connection.DisposeAsync();
    }

    [Fact]
    public async Task The_first_attempt_of_a_stream_waits_for_both_handshakes()
    {
        SslStream[] streams = [(await AcceptAsync()).Connection, (await AcceptAsync()).Connection];

        TimeSpan limitWithoutTls = 2 * PeerNode.WaitTimeout;
        _time.Advance(limitWithoutTls + TimeSpan.FromSeconds(15));
        foreach (SslStream stream in streams)
            await stream.WriteAsync(Encoding.ASCII.GetBytes(RawPeer.StreamHead), TestContext.Current.CancellationToken);

        await PeerNode.UntilAsync(() => _node.Transport.ActiveSince(Other) is not null, "a stream is established");
    }

    [Fact]
    public async Task Messages_share_one_connection_until_the_peer_has_answered()
    {
        const int MessageCount = 4;
        await AcceptAsync();
        await AcceptAsync();

        for (int sent = 0; sent < MessageCount; sent++)
            _node.Transport.Send(new Message { Type = MessageType.Heartbeat, To = Other, From = _node.Id });
        (SslStream connection, string request) = await AcceptAsync();
        for (int answered = 1; answered < MessageCount; answered++)
        {
            Assert.StartsWith("POST /raft ", request, StringComparison.Ordinal);
            await connection.WriteAsync(
                "HTTP/1.1 204 No Content\r\n\r\n"u8.ToArray(), TestContext.Current.CancellationToken);
            request = await ReadRequestAsync(connection);
        }

        Assert.Equal(3, Volatile.Read(ref _handshakes));
    }

    private static async Task<string> ReadRequestAsync(SslStream connection)
    {
        // A request of these tests is one TLS record.
        byte[] record = new byte[16 * 1024];
        int length = await connection.ReadAsync(record).AsTask().WaitAsync(PeerNode.WaitTimeout);
        return Encoding.Latin1.GetString(record, 0, length);
    }

    private Task<SslClientAuthenticationOptions> BeginHandshake(string host)
    {
        Interlocked.Increment(ref _handshakes);
        return Task.FromResult(new SslClientAuthenticationOptions
        {
            TargetHost = host,
            RemoteCertificateValidationCallback = (_, shown, _, _) => _certificate.Certificate.Equals(shown),
        });
    }

    private async Task<(SslStream Connection, string Request)> AcceptAsync()
    {
        Socket socket = await _listener.AcceptSocketAsync().WaitAsync(PeerNode.WaitTimeout);
        var connection = new SslStream(new NetworkStream(socket, ownsSocket: true));
        _connections.Add(connection);
        await connection.AuthenticateAsServerAsync(_certificate.Certificate).WaitAsync(PeerNode.WaitTimeout);
        return (connection, await ReadRequestAsync(connection));
    }
}
