using Grpc.Net.Client;
using Kv.Client;

namespace Kv.Node.Tests;

internal static class TestChannels
{
    /// <summary>Opens a channel without the default connect timeout, which a TLS handshake can exceed on a busy
    /// machine.</summary>
    public static ClientChannel Open(string address, GrpcChannelOptions? options = null)
    {
        options ??= new GrpcChannelOptions();
        options.DisposeHttpClient |= options.HttpHandler is null;
        options.HttpHandler ??= ClientChannel.CreateHandler();
        if (options.HttpHandler is SocketsHttpHandler sockets)
            sockets.ConnectTimeout = Eventually.Deadline;
        return new ClientChannel(address, options);
    }
}
