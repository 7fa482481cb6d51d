using System.Net.Sockets;

namespace Kv.Sandbox.Cluster;

/// <summary>Reserves a 127.N.0.0/16 network for one sandbox. The lock is a uniquely named Unix socket, which the OS
/// releases when the process exits, even after a crash.</summary>
internal sealed class NetworkClaim : IDisposable
{
    private const int First = 20;
    private const int Count = 180;

    private readonly Socket _socket;

    private NetworkClaim(Socket socket, byte network)
    {
        _socket = socket;
        Network = network;
    }

    /// <summary>The second octet of the network's addresses.</summary>
    public byte Network { get; }

    /// <exception cref="IOException">There are too many sandboxes on this machine.</exception>
    public static NetworkClaim Take()
    {
        for (int attempt = 0; attempt < Count; attempt++)
        {
            byte network = (byte)(First + ((Environment.ProcessId + attempt) % Count));
            var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            try
            {
                socket.Bind(new UnixDomainSocketEndPoint($"\0kv-sandbox-network-{network}"));
                return new NetworkClaim(socket, network);
            }
            catch (SocketException)
            {
                socket.Dispose(); // already taken
            }
        }

        throw new IOException("All networks of this machine are taken by other sandboxes.");
    }

    public void Dispose() => _socket.Dispose();
}
