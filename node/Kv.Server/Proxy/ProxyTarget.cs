using System.Net.Sockets;
using Kv.Grpc.Discovery;

namespace Kv.Server.Proxy;

/// <summary>An endpoint that the gateway forwards to. It is active unless the last connection attempt failed.</summary>
internal sealed class ProxyTarget(SrvAnswer record)
{
    public static readonly TimeSpan ConnectMax = TimeSpan.FromSeconds(5);

    private bool _isActive = true;

    public SrvAnswer Record => record;

    public string Address { get; } =
        record.Target.Contains(':') ? $"[{record.Target}]:{record.Port}" : $"{record.Target}:{record.Port}";

    public bool IsActive => Volatile.Read(ref _isActive);

    /// <summary>Returns whether the state changed.</summary>
    public bool SetActive(bool isActive) => Interlocked.Exchange(ref _isActive, isActive) != isActive;

    /// <summary>Resolves the name each time, so the endpoint may move.</summary>
    /// <exception cref="IOException">The endpoint cannot be reached.</exception>
    public async Task<NetworkStream> ConnectAsync()
    {
        using var limit = new CancellationTokenSource(ConnectMax);
        Socket? socket = null;
        try
        {
            socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(record.Target, record.Port, limit.Token);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch (Exception fault) when (fault is SocketException or OperationCanceledException or ArgumentException)
        {
            socket?.Dispose();
            string reason = fault is OperationCanceledException ? "i/o timeout" : fault.Message;
            throw new IOException($"dial tcp {Address}: {reason}", fault);
        }
    }
}
