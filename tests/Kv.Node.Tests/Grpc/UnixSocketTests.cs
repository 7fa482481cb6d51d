using System.Net.Sockets;
using Kv.Grpc;
using Kv.Testing;

namespace Kv.Node.Tests.Grpc;

/// <summary>Tests listening on a Unix domain socket.</summary>
public sealed class UnixSocketTests : IDisposable
{
    private static readonly GrpcServerOptions Welcomes = new()
    {
        PlainHttp = call => call.WriteAsync(200, "text/plain", "welcome"),
    };

    private readonly TempDirectory _folder = new();

    private string SocketPath => _folder["a.sock"];

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_socket_is_served_and_deleted_on_dispose()
    {
        await using (var server = new GrpcServer(Welcomes))
        {
            await server.StartAsync([new UnixDomainSocketEndPoint(SocketPath)]);
            Assert.Equal("welcome", await AskAsync());
        }

        Assert.False(File.Exists(SocketPath));
    }

    [Fact]
    public async Task A_stale_socket_file_is_replaced()
    {
        // Simulate the stale socket file of a killed process. The file is renamed so that disposing the socket does not
        // delete it.
        using (var left = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified))
        {
            left.Bind(new UnixDomainSocketEndPoint(_folder["b.sock"]));
            File.Move(_folder["b.sock"], SocketPath);
        }

        Assert.True(File.Exists(SocketPath));
        await using var server = new GrpcServer(Welcomes);
        await server.StartAsync([new UnixDomainSocketEndPoint(SocketPath)]);
        Assert.Equal("welcome", await AskAsync());
    }

    [Fact]
    public async Task A_socket_in_use_or_a_regular_file_is_not_replaced()
    {
        await using var server = new GrpcServer(Welcomes);
        await server.StartAsync([new UnixDomainSocketEndPoint(SocketPath)]);
        await using var second = new GrpcServer(Welcomes);
        await Assert.ThrowsAnyAsync<IOException>(() =>
            second.StartAsync([new UnixDomainSocketEndPoint(SocketPath)]));
        Assert.Equal("welcome", await AskAsync());

        File.WriteAllText(_folder["diary"], "dear");
        await using var third = new GrpcServer(Welcomes);
        await Assert.ThrowsAnyAsync<IOException>(() =>
            third.StartAsync([new UnixDomainSocketEndPoint(_folder["diary"])]));
        Assert.Equal("dear", File.ReadAllText(_folder["diary"]));
    }

    private async Task<string> AskAsync()
    {
        using var http = new HttpClient(new SocketsHttpHandler
        {
            ConnectCallback = async (_, cancellationToken) =>
            {
                var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                await socket.ConnectAsync(new UnixDomainSocketEndPoint(SocketPath), cancellationToken);
                return new NetworkStream(socket, ownsSocket: true);
            },
        });
        return await http.GetStringAsync("http://localhost/");
    }
}
