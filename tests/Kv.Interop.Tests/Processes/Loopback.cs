using System.Net;
using Kv.Testing;

namespace Kv.Interop.Tests.Processes;

/// <summary>Allocates unused addresses in 127/8. The process ID selects the subnet, and a counter the host.</summary>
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
        return $"{address}:{TestPorts.Next(address)}";
    }
}
