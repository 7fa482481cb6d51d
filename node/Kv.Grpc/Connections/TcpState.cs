using System.Net.Sockets;

namespace Kv.Grpc;

/// <summary>The kernel's counters that show whether a client reads. The process cannot tell from its writes: because of
/// the socket's buffer, a write can stay blocked for a long time while a slow client reads steadily.</summary>
/// <param name="AcknowledgedBytes">The bytes that the client's machine has accepted.</param>
/// <param name="HasUnsent">Whether the socket's buffer has bytes that have not been sent yet.</param>
internal readonly record struct TcpState(long AcknowledgedBytes, bool HasUnsent)
{
    // From linux/tcp.h: two options, and the offsets of tcpi_bytes_acked and tcpi_notsent_bytes.
    private const int Info = 11;
    private const int NotSentLowWatermark = 25;
    private const int AcknowledgedOffset = 120;
    private const int NotSentOffset = 144;

    private const int UnsentBytesMax = 128 * 1024;

    /// <summary>Returns the default for a Unix socket, or for one that has been closed.</summary>
    public static TcpState Of(Socket? socket)
    {
        Span<byte> info = stackalloc byte[NotSentOffset + sizeof(int)];
        try
        {
            return IsTcp(socket) && socket!.GetRawSocketOption((int)ProtocolType.Tcp, Info, info) == info.Length
                ? new(BitConverter.ToInt64(info[AcknowledgedOffset..]), BitConverter.ToInt32(info[NotSentOffset..]) > 0)
                : default;
        }
        catch (Exception closed) when (closed is ObjectDisposedException or SocketException)
        {
            return default;
        }
    }

    /// <summary>Whether the kernel would accept more bytes. Also works for a Unix socket.</summary>
    public static bool HasRoom(Socket? socket)
    {
        try
        {
            return socket?.Poll(0, SelectMode.SelectWrite) == true;
        }
        catch (Exception closed) when (closed is ObjectDisposedException or SocketException)
        {
            return false;
        }
    }

    /// <summary>Keeps the kernel from queueing megabytes for a slow client. Socket buffers count towards the
    /// container's memory limit.</summary>
    public static void LimitUnsent(Socket? socket)
    {
        try
        {
            if (IsTcp(socket))
            {
                socket!.SetRawSocketOption(
                    (int)ProtocolType.Tcp, NotSentLowWatermark, BitConverter.GetBytes(UnsentBytesMax));
            }
        }
        catch (Exception closed) when (closed is ObjectDisposedException or SocketException)
        {
            // The next read or write ends the connection.
        }
    }

    private static bool IsTcp(Socket? socket) => socket is { AddressFamily: not AddressFamily.Unix };
}

/// <summary>A client's progress counters at the last stall check.</summary>
internal readonly record struct ClientProgress(long Steps, TcpState Tcp);
