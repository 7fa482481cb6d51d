using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Kv.Testing;

/// <summary>A fake peer whose responses the test scripts, including protocol violations.</summary>
public sealed class RawPeer : IAsyncDisposable
{
    public const string StreamHead =
        "HTTP/1.1 200 OK\r\nX-Etcd-Cluster-Id: c1\r\nX-Server-Version: 3.7.1\r\nTransfer-Encoding: chunked\r\n\r\n";

    private readonly TcpListener _listener;
    private readonly CancellationTokenSource _stop = new();
    private readonly Func<string, NetworkStream, CancellationToken, Task> _answer;
    private readonly List<Task> _answering = [];
    private readonly Task _accepting;
    private int _requests;
    private int _streams;

    /// <param name="answer">Receives the request headers and the connection, which is closed when it returns.</param>
    /// <param name="address">The listen address, or null for a free loopback port.</param>
    public RawPeer(Func<string, NetworkStream, CancellationToken, Task> answer, IPEndPoint? address = null)
    {
        _answer = answer;
        _listener = new TcpListener(address ?? new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Start();
        _accepting = AcceptAsync();
    }

    public string Url => $"http://{_listener.LocalEndpoint}";

    public int Requests => Volatile.Read(ref _requests);

    /// <summary>The number of stream requests received, which excludes the periodic probes.</summary>
    public int Streams => Volatile.Read(ref _streams);

    /// <summary>Sends these bytes on each stream, then keeps it open and idle.</summary>
    public static RawPeer Streaming(byte[] content) => new(async (head, connection, cancellationToken) =>
    {
        if (!IsForStream(head))
            return;
        await connection.WriteAsync(Encoding.ASCII.GetBytes(StreamHead), cancellationToken);
        await connection.WriteAsync(Chunk(content), cancellationToken);
        await HoldAsync(connection, cancellationToken);
    });

    /// <summary>Keeps the connection idle until the other side closes it or the test ends.</summary>
    public static async Task HoldAsync(NetworkStream connection, CancellationToken cancellationToken) =>
        await connection.ReadAtLeastAsync(new byte[1], 1, throwOnEndOfStream: false, cancellationToken);

    /// <summary>Waits for the end of the test without reading from the connection.</summary>
    public static async Task FreezeAsync(CancellationToken cancellationToken)
    {
        var over = new TaskCompletionSource();
        await using CancellationTokenRegistration ending = cancellationToken.Register(over.SetResult);
        await over.Task;
    }

    /// <summary>Sends the same response to every request.</summary>
    public static RawPeer Answering(string response) => new(async (_, connection, cancellationToken) =>
        await connection.WriteAsync(Encoding.ASCII.GetBytes(response), cancellationToken));

    public static byte[] Chunk(byte[] content) => content.Length == 0
        ? []
        : [.. Encoding.ASCII.GetBytes($"{content.Length:x}\r\n"), .. content, .. "\r\n"u8];

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        _listener.Stop();
        await _accepting;
        await Task.WhenAll(_answering);
        _stop.Dispose();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
                _answering.Add(AnswerAsync(await _listener.AcceptTcpClientAsync(_stop.Token)));
        }
        catch (Exception fault)
            when (fault is OperationCanceledException or SocketException or InvalidOperationException)
        {
            // The peer was disposed.
        }
    }

    private async Task AnswerAsync(TcpClient client)
    {
        using (client)
        {
            try
            {
                NetworkStream connection = client.GetStream();
                string head = await ReadHeadAsync(connection, _stop.Token);
                if (IsForStream(head))
                    Interlocked.Increment(ref _streams);
                Interlocked.Increment(ref _requests);
                await _answer(head, connection, _stop.Token);
            }
            catch (Exception fault) when (fault is OperationCanceledException or IOException)
            {
                // The client disconnected or the test ended.
            }
        }
    }

    private static bool IsForStream(string head) => head.StartsWith("GET /raft/stream/", StringComparison.Ordinal);

    private static async Task<string> ReadHeadAsync(NetworkStream connection, CancellationToken cancellationToken)
    {
        var head = new StringBuilder();
        byte[] one = new byte[1];
        while (!head.ToString().EndsWith("\r\n\r\n", StringComparison.Ordinal))
        {
            if (await connection.ReadAsync(one, cancellationToken) == 0)
                throw new IOException("The connection ended in the head.");
            head.Append((char)one[0]);
        }

        return head.ToString();
    }
}
