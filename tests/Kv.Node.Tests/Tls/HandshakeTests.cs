using System.Net;
using System.Net.Sockets;
using Kv.Grpc;

namespace Kv.Node.Tests.Tls;

/// <summary>GHSA-6vch-q96h-7gc3: a client that connected to etcd's TLS port and sent nothing could hold handshake
/// resources indefinitely.</summary>
public sealed class HandshakeTests
{
    private static readonly TimeSpan WaitTimeout = Eventually.Deadline;

    [Theory]
    [InlineData("")]
    [InlineData("16")] // the first byte of a handshake
    [InlineData("160301010001")] // an incomplete first record
    public async Task An_incomplete_handshake_times_out(string begun)
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        var clients = new List<TcpClient>();
        try
        {
            for (int index = 0; index < 50; index++)
            {
                var client = new TcpClient();
                clients.Add(client);
                await client.ConnectAsync(IPAddress.Loopback, server.Notes.Port);
                await client.GetStream().WriteAsync(Convert.FromHexString(begun));
            }

            await server.ExpireHandshakesAsync(Task.WhenAll(clients.Select(UntilEndedAsync)));
        }
        finally
        {
            foreach (TcpClient client in clients)
                client.Dispose();
        }

        await server.EchoAsync("well"); // other clients are still served
    }

    [Fact]
    public void The_default_handshake_timeout_is_at_most_30_seconds() =>
        Assert.InRange(new GrpcServerOptions().FirstBytesTimeout, TimeSpan.Zero, TimeSpan.FromSeconds(30));

    private static async Task UntilEndedAsync(TcpClient client)
    {
        byte[] buffer = new byte[256];
        try
        {
            while (await client.GetStream().ReadAsync(buffer).AsTask().WaitAsync(WaitTimeout) > 0)
            {
                // Ignore any data sent before the connection closes.
            }
        }
        catch (IOException)
        {
            // A reset also counts as closed.
        }
    }
}
