using System.Buffers.Binary;
using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Hostile;

/// <summary>Sends bursts of <see cref="ExtremeRequests"/>, each on a new connection. It then reads the responses,
/// stalls, or vanishes. The seed decides the sequence of bursts, but not their timing.</summary>
public sealed class HostileClient(int seed, IReadOnlyList<NodeProcess> members, Func<long> revision) : IDisposable
{
    private const int FrameBytesMax = 16 * 1024;

    // With one more request, this is still less than the member's window for a connection.
    private const int BurstBytesMax = 2_400_000;
    private const int StalledMax = 12;

    // A stream's window. The rest of a larger request follows when the member has granted more.
    private const int StreamWindowBytes = 1024 * 1024;

    private static readonly TimeSpan BurstMax = TimeSpan.FromMilliseconds(500);

    // The bursts take all the CPU of a small machine, so that requests time out whatever a member does. In a pause,
    // only the stalled connections remain. Other clients must then be served although those hold their memory.
    private static readonly TimeSpan Wave = TimeSpan.FromSeconds(40);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(20);

    private readonly Random _random = new(seed);
    private readonly Queue<List<IDisposable>> _stalled = new();
    private readonly byte[] _discarded = new byte[64 * 1024];

    private enum Manner
    {
        Reads,
        GrantsNoWindow,
        NeverReads,
        NeverFinishes,
        Resets,
        Vanishes,
    }

    public int Bursts { get; private set; }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var requests = new ExtremeRequests(_random, revision);
        using var timer = new PeriodicTimer(BurstMax);
        long start = Stopwatch.GetTimestamp();
        while (!cancellationToken.IsCancellationRequested)
        {
            if (Stopwatch.GetElapsedTime(start).Ticks % (Wave + Pause).Ticks > Wave.Ticks)
            {
                await timer.WaitForNextTickAsync(CancellationToken.None);
                continue;
            }

            List<IDisposable> sockets = [];
            _stalled.Enqueue(sockets);
            try
            {
                await BurstAsync(requests, sockets);
            }
            catch (Exception fault) when (fault is SocketException or IOException or OperationCanceledException)
            {
                // The member closed the connection, or the burst's time is over.
            }

            Bursts++;
            if (_stalled.Count > StalledMax)
                _stalled.Dequeue().ForEach(socket => socket.Dispose());
        }
    }

    public void Dispose()
    {
        foreach (IDisposable socket in _stalled.SelectMany(sockets => sockets))
            socket.Dispose();
    }

    private static async Task<Stream> ConnectAsync(
        string address, bool hasTls, List<IDisposable> sockets, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { LingerState = new LingerOption(true, 0) };
        sockets.Add(socket);
        await socket.ConnectAsync(IPEndPoint.Parse(address), cancellationToken);
        if (!hasTls)
            return new NetworkStream(socket);
        var tls = new SslStream(new NetworkStream(socket));
        sockets.Add(tls);
        await tls.AuthenticateAsClientAsync(
            new() { RemoteCertificateValidationCallback = (_, shown, _, _) => shown is not null }, cancellationToken);
        return tls;
    }

    private static void WriteCall(MemoryStream first, MemoryStream later, int stream, ExtremeCall call, Manner manner)
    {
        first.Write(RawHttp2.Call(stream, call.Path));
        using var body = new MemoryStream();
        foreach (IMessage message in call.Messages)
            body.Write(RawHttp2.GrpcFrame(message.ToByteArray()));
        int length = (int)body.Length - (manner == Manner.NeverFinishes ? 1 : 0);
        for (int at = 0; at < length; at += FrameBytesMax)
        {
            int end = Math.Min(at + FrameBytesMax, length);
            byte flags = end == body.Length ? RawHttp2.EndStream : (byte)0;
            (at < StreamWindowBytes ? first : later)
                .Write(RawHttp2.Frame(RawHttp2.Data, flags, stream, body.GetBuffer().AsSpan(at..end)));
        }

        if (manner == Manner.Resets)
            first.Write(RawHttp2.Frame(RawHttp2.Reset, 0, stream, [0, 0, 0, 8]));
    }

    private static byte[] JsonRequests(ExtremeRequests requests)
    {
        const string Everything = """{"key":"bG9hZC8=","range_end":"bG9hZDA="}""";
        (string path, string body) = requests.Pick(
            ("/v3/kv/range", Everything),
            ("/v3/watch", $$"""{"create_request":{{Everything}}}"""),
            ("/v3/kv/put", $$"""{"key":"bG9hZC8w","value":"{{new string('A', 1_000_000)}}"}"""),
            ("/metrics", ""));
        string request = $"{(body.Length > 0 ? "POST" : "GET")} {path} HTTP/1.1\r\nHost: a\r\n"
            + $"Content-Length: {body.Length}\r\n\r\n{body}";
        return Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat(request, body.Length > 1000 ? 1 : 100)));
    }

    private bool HasTls(string address) => members.Any(member => member.Settings.TlsAddress == address);

    private async Task BurstAsync(ExtremeRequests requests, List<IDisposable> sockets)
    {
        NodeProcess member = members[_random.Next(members.Count)];
        string clients = member.Settings.TlsAddress ?? member.Endpoint;
        int kind = _random.Next(20);
        if (kind == 0)
        {
            string address = requests.Pick(clients, member.Settings.PeerAddress);
            await SendToManyAsync(address, 1100, requests.Pick([], RawHttp2.Opening()), sockets);
        }
        else if (kind == 1)
        {
            await SendToManyAsync(clients, requests.Pick(1, 100), JsonRequests(requests), sockets);
        }
        else
        {
            await SendCallsAsync(clients, requests, sockets);
        }
    }

    private async Task SendToManyAsync(string address, int count, byte[] bytes, List<IDisposable> sockets)
    {
        // One crowd at a time keeps the test within its own limit on descriptors.
        foreach (List<IDisposable> crowd in _stalled.Where(each => each.Count > 2))
            crowd.ForEach(socket => socket.Dispose());
        using var limit = new CancellationTokenSource(BurstMax);
        bool hasTls = HasTls(address) && bytes.Length > 0; // a silent crowd does not begin its handshakes
        for (int connection = 0; connection < count; connection++)
            await (await ConnectAsync(address, hasTls, sockets, limit.Token)).WriteAsync(bytes, limit.Token);
    }

    private async Task SendCallsAsync(string address, ExtremeRequests requests, List<IDisposable> sockets)
    {
        Manner manner = requests.Pick([Manner.Reads, .. Enum.GetValues<Manner>()]);
        Func<ExtremeCall> next = requests.NextKind();
        int count = requests.Pick(1, 30, 1000, 20_000);
        using MemoryStream first = new(), later = new();
        first.Write(manner == Manner.GrantsNoWindow ? RawHttp2.Opening() : RawHttp2.Opening(windowBytes: 1 << 30));
        first.Write(RawHttp2.Frame(RawHttp2.Settings, RawHttp2.Acknowledges, 0, []));
        int calls = 0;
        for (; calls < count && first.Length + later.Length < BurstBytesMax; calls++)
            WriteCall(first, later, (2 * calls) + 1, next(), manner);

        using var limit = new CancellationTokenSource(BurstMax);
        Stream link = await ConnectAsync(address, HasTls(address), sockets, limit.Token);
        await link.WriteAsync(first.GetBuffer().AsMemory(0, (int)first.Length), limit.Token);
        if (later.Length > 0)
            await UntilWindowAsync(link, stream: (2 * calls) - 1, limit.Token);
        await link.WriteAsync(later.GetBuffer().AsMemory(0, (int)later.Length), limit.Token);
        if (manner == Manner.Vanishes)
            sockets.ForEach(socket => socket.Dispose());
        while (manner == Manner.Reads && await link.ReadAsync(_discarded, limit.Token) > 0)
        {
            // Read until the burst's time is over.
        }
    }

    // Also returns if the member answers the stream instead.
    private async Task UntilWindowAsync(Stream frames, int stream, CancellationToken cancellationToken)
    {
        byte[] head = new byte[RawHttp2.FrameHeaderBytes];
        do
        {
            await frames.ReadExactlyAsync(head, cancellationToken);
            await frames.ReadExactlyAsync(
                _discarded, 0, BinaryPrimitives.ReadInt32BigEndian(head) >>> 8, cancellationToken);
        }
        while (BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(5)) != stream);
    }
}
