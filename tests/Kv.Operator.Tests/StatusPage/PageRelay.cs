using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Kv.Operator.Tests.StatusPage;

/// <summary>Passes connections on to a page's server from a fixed address, as a port forward does.</summary>
internal sealed class PageRelay : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<Socket> _accepted = new();
    private readonly Task _accepting;
    private volatile Uri _target;
    private volatile bool _isSilent;

    public PageRelay(Uri target)
    {
        _target = target;
        _listener.Start();
        _accepting = AcceptAsync();
    }

    public Uri Address => new($"http://{_listener.LocalEndpoint}/");

    /// <summary>Closes all connections, and sends new ones to another server.</summary>
    public void SwitchTo(Uri target)
    {
        _target = target;
        while (_accepted.TryDequeue(out Socket? socket))
            socket.Dispose();
    }

    /// <summary>A silent relay drops all data and closes nothing, as a dead VPN does.</summary>
    public void SetSilent(bool isSilent) => _isSilent = isSilent;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        _stop.Dispose();
    }

    private async Task AcceptAsync()
    {
        while (true)
            _ = RelayAsync(await _listener.AcceptSocketAsync(_stop.Token), _target, _stop.Token);
    }

    /// <summary>Closes both connections as soon as one ends or fails.</summary>
    private async Task RelayAsync(Socket accepted, Uri target, CancellationToken token)
    {
        _accepted.Enqueue(accepted);
        using Socket browser = accepted;
        using var server = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await server.ConnectAsync(target.Host, target.Port, token);
        await Task.WhenAny(CopyAsync(browser, server, token), CopyAsync(server, browser, token));
    }

    private async Task CopyAsync(Socket from, Socket to, CancellationToken token)
    {
        byte[] buffer = new byte[16 << 10];
        while (await from.ReceiveAsync(buffer, token) is > 0 and var length)
        {
            if (!_isSilent)
                await to.SendAsync(buffer.AsMemory(0, length), token);
        }
    }
}
