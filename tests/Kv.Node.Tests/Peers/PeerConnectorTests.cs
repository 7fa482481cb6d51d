using System.Net;
using System.Net.Sockets;
using Kv.Peers.Outbound;
using Kv.Testing;

namespace Kv.Node.Tests.Peers;

/// <summary>Tests connections to names with dead addresses or slow name servers.</summary>
public sealed class PeerConnectorTests
{
    [Fact]
    public async Task A_silent_and_a_refusing_address_do_not_hide_the_third()
    {
        // Linux drops connection requests while a listener's backlog is full.
        using Socket silent = Bind();
        silent.Listen(0);
        using var filler = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await filler.ConnectAsync(silent.LocalEndPoint!);
        using Socket refusing = Bind();
        using Socket listening = Bind();
        listening.Listen();
        using var timeout = new CancellationTokenSource(PeerNode.WaitTimeout);

        using Socket connected = await PeerConnector.RaceAsync(
            [.. new[] { silent, refusing, listening }.Select(each => (IPEndPoint)each.LocalEndPoint!)], timeout.Token);

        Assert.Equal(listening.LocalEndPoint, connected.RemoteEndPoint);
    }

    [Fact]
    public async Task If_all_addresses_refuse_that_is_the_error()
    {
        using Socket one = Bind();
        using Socket two = Bind();

        SocketException fault = await Assert.ThrowsAsync<SocketException>(
            () => PeerConnector.RaceAsync([(IPEndPoint)one.LocalEndPoint!, (IPEndPoint)two.LocalEndPoint!], default));

        Assert.Equal(SocketError.ConnectionRefused, fault.SocketErrorCode);
    }

    [Fact]
    public async Task A_slow_lookup_serves_later_connections_until_its_answer_is_old()
    {
        using var answers = new SemaphoreSlim(0);
        var time = new ManualTime();
        long count = 0;
        var cache = new AddressCache(_ => answers.Wait(PeerNode.WaitTimeout) ? [new IPAddress(++count)] : [], time);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cache.ResolveAsync("a", new(canceled: true)));
        Task<IPAddress[]> joined = cache.ResolveAsync("a", default);
        answers.Release();
        Assert.Equal([new IPAddress(1)], await joined);

        Task<IPAddress[]> slow = cache.ResolveAsync("a", default);
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal([new IPAddress(1)], await slow);

        time.Advance(TimeSpan.FromMinutes(1));
        Task<IPAddress[]> late = cache.ResolveAsync("a", default);
        time.Advance(TimeSpan.FromSeconds(1));
        answers.Release();
        Assert.Equal([new IPAddress(2)], await late);
    }

    private static Socket Bind()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return socket;
    }
}
