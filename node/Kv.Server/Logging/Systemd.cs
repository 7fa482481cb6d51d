using System.Net.Sockets;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Logging;

/// <summary>The readiness protocol of units with <c>Type=notify</c>; see sd_notify(3).</summary>
internal static class Systemd
{
    private const int SendMillisecondsMax = 5000;

    /// <summary>Reports that the process serves requests. A failure is only logged.</summary>
    public static void NotifyReady(ILogger log)
    {
        Log.NotifyingInit(log);
        string path = Environment.GetEnvironmentVariable("NOTIFY_SOCKET") ?? "";
        try
        {
            if (path.Length > 0)
                Send(path, "READY=1"u8);
            Log.NotifiedInit(log);
        }
        catch (Exception fault) when (fault is SocketException or ArgumentException)
        {
            Log.FailedToNotifyInit(log, path, fault.Message);
        }
    }

    private static void Send(string path, ReadOnlySpan<byte> state)
    {
        using var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        socket.SendTimeout = SendMillisecondsMax;
        // A leading '@' names a socket in the abstract namespace.
        socket.SendTo(state, new UnixDomainSocketEndPoint(path[0] == '@' ? $"\0{path[1..]}" : path));
    }
}
