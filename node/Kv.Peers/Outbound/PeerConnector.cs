using System.Net;
using System.Net.Sockets;

namespace Kv.Peers.Outbound;

/// <summary>Connects to whichever address of a peer answers first. The next address is tried when one fails or is slow,
/// while the earlier attempts continue (RFC 8305).</summary>
internal static class PeerConnector
{
    private static readonly TimeSpan HeadStart = TimeSpan.FromMilliseconds(250);

    // With many addresses the head start shrinks, so that all are tried within the shortest dial timeout.
    private static readonly TimeSpan HeadStartsMax = TimeSpan.FromMilliseconds(750);

    public static async Task<Socket> ConnectAsync(EndPoint peer, CancellationToken cancellationToken)
    {
        if (peer is not DnsEndPoint named)
            return await ConnectOneAsync(peer, cancellationToken);
        if (IPAddress.TryParse(named.Host, out IPAddress? literal))
            return await ConnectOneAsync(new IPEndPoint(literal, named.Port), cancellationToken);
        IPAddress[] addresses = await AddressCache.Shared.ResolveAsync(named.Host, cancellationToken);
        return await RaceAsync(
            [.. addresses.Distinct().Select(each => new IPEndPoint(each, named.Port))], cancellationToken);
    }

    /// <exception cref="SocketException">All addresses failed. If any refused the connection, that error is thrown,
    /// because it shows that the peer is down.</exception>
    public static async Task<Socket> RaceAsync(IReadOnlyList<IPEndPoint> addresses, CancellationToken cancellationToken)
    {
        using var race = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        TimeSpan headStart = HeadStart * addresses.Count > HeadStartsMax ? HeadStartsMax / addresses.Count : HeadStart;
        var waiting = new Queue<IPEndPoint>(addresses);
        List<Task<Socket>> running = [];
        SocketException? failure = null;
        try
        {
            while (waiting.Count + running.Count > 0)
            {
                if (waiting.TryDequeue(out IPEndPoint? next))
                    running.Add(ConnectOneAsync(next, race.Token));
                Task<Task<Socket>> first = Task.WhenAny(running);
                await ((Task)first.WaitAsync(
                    waiting.Count > 0 ? headStart : Timeout.InfiniteTimeSpan, cancellationToken))
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                cancellationToken.ThrowIfCancellationRequested();
                if (!first.IsCompleted)
                    continue;
                Task<Socket> ended = await first;
                running.Remove(ended);
                if (ended.Exception?.InnerException is not SocketException fault)
                    return await ended;
                if (failure?.SocketErrorCode != SocketError.ConnectionRefused)
                    failure = fault;
            }

            throw failure ?? new SocketException((int)SocketError.HostNotFound);
        }
        finally
        {
            await race.CancelAsync();
            await CloseAllAsync(running);
        }
    }

    private static async Task CloseAllAsync(List<Task<Socket>> attempts)
    {
        foreach (Task<Socket> attempt in attempts)
        {
            await ((Task)attempt).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (attempt.IsCompletedSuccessfully)
                (await attempt).Dispose();
        }
    }

    // Adds TCP keep-alive to the default connect, so that an idle connection detects a peer that lost power.
    private static async Task<Socket> ConnectOneAsync(EndPoint address, CancellationToken cancellationToken)
    {
        Socket socket = address is UnixDomainSocketEndPoint
            ? new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
            : new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (socket.ProtocolType == ProtocolType.Tcp)
                PeerHttp.ConfigureTcp(socket);
            await ConnectSocketAsync(socket, address, cancellationToken);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    // If the peer refuses, the socket's awaitable method formats a stack trace. The first one makes the native program
    // sort the names of all its methods, which is about 4% of a start's CPU time.
    private static async Task ConnectSocketAsync(Socket socket, EndPoint address, CancellationToken cancellationToken)
    {
        var ended = new TaskCompletionSource();
        using var attempt = new SocketAsyncEventArgs { RemoteEndPoint = address };
        attempt.Completed += (_, _) => ended.SetResult();
        if (socket.ConnectAsync(attempt))
        {
            await using CancellationTokenRegistration closing = cancellationToken.Register(socket.Dispose);
            await ended.Task;
        }

        cancellationToken.ThrowIfCancellationRequested();
        if (attempt.SocketError != SocketError.Success)
            throw new SocketException((int)attempt.SocketError);
    }
}
