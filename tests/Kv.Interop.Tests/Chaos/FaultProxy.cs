using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Kv.Interop.Tests.Chaos;

/// <summary>Listens on a member's advertised peer address and forwards its traffic, applying the current network
/// faults.</summary>
public sealed class FaultProxy : IAsyncDisposable
{
    private readonly TcpListener _listener;
    private readonly IPEndPoint _target;
    private readonly Func<Socket, string?> _whoDials;
    private readonly string _name;
    private readonly Faults _faults;
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentDictionary<Task, bool> _connections = new();
    private readonly Task _accepting;

    /// <param name="name">The member's name.</param>
    /// <param name="whoDials">Identifies the member that opened a connection.</param>
    public FaultProxy(
        string name, string address, string target, Faults faults, Func<Socket, string?> whoDials)
    {
        _name = name;
        _target = IPEndPoint.Parse(target);
        _faults = faults;
        _whoDials = whoDials;
        _listener = new TcpListener(IPEndPoint.Parse(address));
        _listener.Start();
        _accepting = AcceptAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        _listener.Stop();
        await _accepting;
        await Task.WhenAll(_connections.Keys);
        _stop.Dispose();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                Socket dialled = await _listener.AcceptSocketAsync(_stop.Token);
                var connection = Task.Run(() => ServeAsync(dialled));
                _connections.TryAdd(connection, true);
                _ = connection.ContinueWith(
                    ended => _connections.TryRemove(ended, out _), TaskScheduler.Default);
            }
        }
        catch (Exception end) when (end is OperationCanceledException or SocketException)
        {
            // The test is over.
        }
    }

    private async Task ServeAsync(Socket dialled)
    {
        using (dialled)
        using (var answering = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true })
        {
            dialled.NoDelay = true;
            try
            {
                if (_whoDials(dialled) is not { } dialler)
                    return;
                Flow asked = _faults.Between(dialler, _name);
                await asked.UntilOpenAsync(_stop.Token);
                await answering.ConnectAsync(_target, _stop.Token);
                Flow answered = _faults.Between(_name, dialler);
                await Task.WhenAny(
                    new Pump(dialled, answering, asked, _stop.Token).RunAsync(),
                    new Pump(answering, dialled, answered, _stop.Token).RunAsync());

                // Simulate a half-open connection: keep one end open after the other has closed.
                if (asked.IsBroken || answered.IsBroken)
                    await Task.Delay(Timeout.InfiniteTimeSpan, _stop.Token);
            }
            catch (Exception end) when (end is OperationCanceledException or SocketException)
            {
                // One end closed, or the test is over.
            }
        }
    }
}
