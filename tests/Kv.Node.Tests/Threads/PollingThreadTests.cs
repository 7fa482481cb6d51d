using System.Net;
using System.Net.Sockets;
using Kv.Peers.Outbound;

namespace Kv.Node.Tests.Threads;

/// <summary>Fails if a new runtime lacks the private setter that PeerHttp uses, or renames its polling thread. A member
/// still works then, but is slower or no longer checks that thread.</summary>
public sealed class PollingThreadTests
{
    private static readonly TimeSpan WaitTimeout = Eventually.Deadline;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Only_the_reader_of_a_polled_connection_must_not_block(bool isPolled)
    {
        using var deadline = new CancellationTokenSource(WaitTimeout);
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var http = new HttpMessageInvoker(PeerHttp.CreateSockets(WaitTimeout, tls: null, isPolled));
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{listener.LocalEndpoint}/");
        Task<HttpResponseMessage> sending = http.SendAsync(request, deadline.Token);
        using Socket server = await listener.AcceptSocketAsync(deadline.Token);
        await server.ReceiveAsync(new byte[1024], deadline.Token);
        await server.SendAsync("HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n"u8.ToArray(), deadline.Token);
        using HttpResponseMessage response = await sending;
        await Task.Yield(); // the test itself must leave the polling thread
        Stream body = await response.Content.ReadAsStreamAsync(deadline.Token);

        Task<Exception?> reading = ReadThenBlockAsync(body, deadline.Token);
        await server.SendAsync(new byte[1], deadline.Token);

        Exception? fault = await reading;
        await Task.Yield();
        Assert.Equal(isPolled, fault is InvariantViolationException);
    }

    private static async Task<Exception?> ReadThenBlockAsync(Stream body, CancellationToken cancellationToken)
    {
        Assert.Equal(1, await body.ReadAsync(new byte[1], cancellationToken).ConfigureAwait(false));
        return Record.Exception(FollowUps.RequireMayBlock);
    }
}
