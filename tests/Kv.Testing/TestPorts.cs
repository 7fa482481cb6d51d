using System.Net;
using System.Net.Sockets;

namespace Kv.Testing;

/// <summary>Picks ports for servers that bind them later. Until then, the kernel could give a port of its own range to
/// any other socket, or return it again. So these ports lie below that range, and are used in turn.</summary>
public static class TestPorts
{
    private const int First = 27_000;
    private const int Count = 3_000;

    // Processes that start one after another begin far apart.
    private static int _last = Environment.ProcessId % Count * 1_103;

    /// <summary>Returns the next port on which nothing listens at this address.</summary>
    public static int Next(IPAddress address)
    {
        for (int tried = 0; tried < Count; tried++)
        {
            int port = First + (Interlocked.Increment(ref _last) % Count);
            if (IsFree(new IPEndPoint(address, port)))
                return port;
        }

        throw new IOException($"ports {First} to {First + Count - 1} of {address} are all in use");
    }

    private static bool IsFree(IPEndPoint endPoint)
    {
        // It must not listen: a child process that is just starting holds a copy, which would block the port.
        using var probe = new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            probe.Bind(endPoint);
            return true;
        }
        catch (SocketException fault) when (fault.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            return false;
        }
    }
}
