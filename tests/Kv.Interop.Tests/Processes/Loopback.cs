using System.Net;
using System.Net.Sockets;

namespace Kv.Interop.Tests.Processes;

/// <summary>Allocates unused addresses in 127/8. The process ID selects the subnet, a counter the host, and the OS the
/// port.</summary>
public static class Loopback
{
    private const int HostsMax = 250;

    private static int _last;

    /// <summary>A fresh "address:port".</summary>
    public static string NextAddress()
    {
        int host = 2 + (Interlocked.Increment(ref _last) % HostsMax);
        int process = Environment.ProcessId;
        var address = IPAddress.Parse($"127.{100 + (process % 100)}.{process / 100 % 250}.{host}");

        // It must not listen: a child process that is just starting holds a copy, which would block the port.
        using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        probe.Bind(new IPEndPoint(address, 0));
        return probe.LocalEndPoint!.ToString()!;
    }
}
