using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Google.Protobuf;
using Grpc.Core;

namespace Kv.Benchmarks.Lean;

/// <summary>A gRPC client for small requests that takes half the CPU of Grpc.Net.Client, which matters if the servers
/// share the cores. It connects once, and reads no headers: a unary call has succeeded if it got a message.</summary>
public sealed class LeanConnection : IDisposable
{
    private const int WindowBytes = 16 << 20; // what grpc-go grows to
    private const int Cancel = 8;

    private readonly TcpClient _tcp = new() { NoDelay = true };
    private readonly ConcurrentDictionary<int, LeanCall> _calls = new();
    private readonly LeanSender _sender;
    private readonly Action<LeanCall> _register;
    private volatile string? _fault;
    private int _owed;

    /// <param name="tls">Used if the URL has https.</param>
    public LeanConnection(Uri server, SslClientAuthenticationOptions tls)
    {
        _sender = new LeanSender(server, Fail);
        _register = call => _calls[call.Id] = call;
        _ = RunAsync(server, tls);
    }

    /// <exception cref="RpcException">The call got no response.</exception>
    public Task<T> CallAsync<T>(string path, IMessage request, MessageParser<T> parser)
        where T : class, IMessage<T>
    {
        var done = new TaskCompletionSource<T>();
        T? response = null;
        Begin(new LeanCall(message => response = parser.ParseFrom(message), End), path, request, isLast: true);
        return done.Task;

        void End(string? fault)
        {
            if (response is not null && fault is null)
                done.SetResult(response);
            else
                done.SetException(new RpcException(new Status(StatusCode.Unknown, fault ?? $"{path} was refused")));
        }
    }

    public void Begin(LeanCall call, string path, IMessage request, bool isLast)
    {
        _sender.Begin(call, _register, path, request, isLast);
        if (_fault is { } fault)
            End(call.Id, fault);
    }

    public void Continue(LeanCall call, IMessage request) => _sender.Continue(call, request);

    public void Abort(LeanCall call)
    {
        if (End(call.Id, "the call was aborted"))
            _sender.SendNumber(FrameType.Reset, call.Id, Cancel);
    }

    public void Dispose() => _tcp.Dispose();

    private async Task RunAsync(Uri server, SslClientAuthenticationOptions tls)
    {
        try
        {
            await _tcp.ConnectAsync(server.IdnHost, server.Port);
            await using Stream stream = server.Scheme == "https" ? new SslStream(_tcp.GetStream()) : _tcp.GetStream();
            (tls.TargetHost, tls.ApplicationProtocols) = (server.IdnHost, [SslApplicationProtocol.Http2]);
            if (stream is SslStream secured)
                await secured.AuthenticateAsClientAsync(tls);
            _sender.Start(stream, WindowBytes);
            byte[] buffer = new byte[4 * Frames.PayloadBytesMax];
            for (int kept = 0, read; (read = await stream.ReadAsync(buffer.AsMemory(kept))) > 0;)
                kept = TakeFrames(buffer.AsSpan(0, kept + read));
            Fail("the server closed the connection");
        }
        catch (Exception fault) when (fault is IOException or SocketException or AuthenticationException
            or InvalidOperationException)
        {
            Fail(fault.Message);
        }
    }

    // Moves an incomplete frame to the start, and returns its length so far.
    private int TakeFrames(Span<byte> buffer)
    {
        using FollowUps.Scope followUps = FollowUps.Collect();
        ReadOnlySpan<byte> rest = buffer;
        while (rest.Length >= Frames.HeadBytes)
        {
            int end = Frames.HeadBytes + (BinaryPrimitives.ReadInt32BigEndian(rest) >>> 8);
            if (end > Frames.HeadBytes + Frames.PayloadBytesMax)
                throw new IOException("the server does not speak HTTP/2");
            if (end > rest.Length)
                break;
            Take((FrameType)rest[3], rest[4], NumberAt(rest[5..]), rest[Frames.HeadBytes..end]);
            rest = rest[end..];
        }

        rest.CopyTo(buffer);
        return rest.Length;
    }

    private void Take(FrameType type, int flags, int stream, ReadOnlySpan<byte> payload)
    {
        switch (type)
        {
            case FrameType.Data:
                TakeData(stream, payload, isPadded: (flags & Frames.IsPadded) != 0);
                break;
            case FrameType.Reset:
                End(stream, $"the server reset the call with the code {NumberAt(payload)}");
                break;
            case FrameType.Settings or FrameType.Ping when (flags & Frames.Acknowledges) == 0:
                _sender.Acknowledge(type, type == FrameType.Ping ? payload : []);
                break;
            case FrameType.GoAway:
                Fail("the server is closing the connection");
                break;
            case FrameType.WindowUpdate when stream == 0:
                _sender.AddCredit(NumberAt(payload));
                break;
        }

        if (type is FrameType.Data or FrameType.Headers && (flags & Frames.EndsStream) != 0)
            End(stream, fault: null);
    }

    private void TakeData(int stream, ReadOnlySpan<byte> payload, bool isPadded)
    {
        _owed = Credit(stream: 0, _owed + payload.Length);
        if (!_calls.TryGetValue(stream, out LeanCall? call))
            return;
        call.Owed = Credit(stream, call.Owed + payload.Length);
        call.Receive(isPadded ? payload[1..^payload[0]] : payload);
    }

    // Returns what is still owed.
    private int Credit(int stream, int owed)
    {
        if (owed < WindowBytes / 4)
            return owed;
        _sender.SendNumber(FrameType.WindowUpdate, stream, owed);
        return 0;
    }

    private static int NumberAt(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadInt32BigEndian(bytes) & int.MaxValue;

    private bool End(int stream, string? fault)
    {
        if (!_calls.TryRemove(stream, out LeanCall? call))
            return false;
        call.End(fault);
        return true;
    }

    private void Fail(string fault)
    {
        _fault ??= fault;
        foreach (int stream in _calls.Keys)
            End(stream, fault);
    }
}
