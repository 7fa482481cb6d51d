using System.Net.Sockets;

namespace Kv.Grpc;

/// <summary>Removes leftover Unix socket files. Such a file outlives its process and prevents binding to the same path.
/// </summary>
internal static class StaleSocket
{
    /// <summary>Removes the file if no process listens on it. A non-empty file is not a socket, so it is kept and the
    /// bind fails.</summary>
    public static void Remove(UnixDomainSocketEndPoint endPoint)
    {
        const char FirstOfAbstractName = '@'; // abstract sockets have no file
        string path = endPoint.ToString();
        if (path.Length == 0 || path[0] == FirstOfAbstractName)
            return;
        var file = new FileInfo(path);
        if (file.Exists && file.Length == 0 && !IsListenedOn(endPoint))
            file.Delete();
    }

    private static bool IsListenedOn(UnixDomainSocketEndPoint endPoint)
    {
        using var probe = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            probe.Connect(endPoint);
            return true;
        }
        catch (SocketException fault)
        {
            return fault.SocketErrorCode != SocketError.ConnectionRefused;
        }
    }
}
