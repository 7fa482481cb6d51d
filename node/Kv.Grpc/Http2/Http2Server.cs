using System.Collections.Concurrent;
using Microsoft.AspNetCore.Connections;

namespace Kv.Grpc.Http2;

/// <summary>Accepts and serves HTTP/2 connections.</summary>
internal sealed class Http2Server(CallApplication application, GrpcServerOptions options) : IDisposable
{
    private static readonly TimeSpan IdleCheckInterval = TimeSpan.FromSeconds(1);

    // A connection whose client does not read cannot be flushed, and is reset after this time.
    private static readonly TimeSpan HangUpMax = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<Http2Connection, long> _connections = new();
    private readonly List<Task> _accepting = [];
    private readonly CoarseClock _clock = new(options.Time);
    private ITimer? _looking;
    private ITimer? _checkingStalls;

    public void Serve(MultiplexedPort port)
    {
        _looking ??= options.Timers.CreateTimer(
            _ => CheckIdleConnections(), null, IdleCheckInterval, IdleCheckInterval);
        TimeSpan interval = options.ResponseStallTimeout / StallCheck.ChecksPerTimeout;
        _checkingStalls ??= options.Time.CreateTimer(_ => CheckStalls(), null, interval, interval);
        _accepting.Add(AcceptAsync(port));
    }

    /// <summary>Closes all connections gracefully. The ports must have stopped accepting connections.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await Task.WhenAll(_accepting);
        foreach (Http2Connection connection in _connections.Keys)
            connection.Leave();
        var ended = Task.WhenAll(_connections.Keys.Select(connection => connection.Ended));
        await ended.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (Http2Connection connection in _connections.Keys)
            connection.HangUp();
        await ended.WaitAsync(HangUpMax, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Abort();
        await ended;
    }

    public void Dispose()
    {
        _looking?.Dispose();
        _checkingStalls?.Dispose();
    }

    private void CheckStalls()
    {
        foreach ((Http2Connection connection, _) in _connections)
            connection.CheckStalls();
    }

    private void Abort()
    {
        foreach (Http2Connection connection in _connections.Keys)
            connection.Abort();
    }

    private async Task AcceptAsync(MultiplexedPort port)
    {
        while (await port.NextAsync(isHttp2: true, CancellationToken.None) is { } accepted)
            _ = ServeAsync(accepted);
    }

    private async Task ServeAsync(ConnectionContext accepted)
    {
        var connection = new Http2Connection(accepted, application, options);
        _connections[connection] = 0;
        connection.Start();
        await connection.Ended;
        _connections.TryRemove(connection, out _);
    }

    // Each connection maps to the time of its unanswered keepalive ping, or to 0 if there is none.
    private void CheckIdleConnections()
    {
        long now = _clock.Milliseconds;
        foreach ((Http2Connection connection, long askedAt) in _connections)
        {
            if (now - connection.LastReceivedAt >= IdleCheckInterval.TotalMilliseconds)
                connection.ReadOn();
            if (askedAt != 0 && connection.LastReceivedAt >= askedAt)
            {
                _connections[connection] = 0;
            }
            else if (askedAt != 0 && now - askedAt >= options.KeepAlivePingTimeout.TotalMilliseconds)
            {
                connection.Abort();
            }
            else if (askedAt == 0 && now - connection.LastReceivedAt >= options.KeepAlivePingDelay.TotalMilliseconds)
            {
                _connections[connection] = now;
                connection.Ping();
            }
        }
    }
}
