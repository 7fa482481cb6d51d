using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Kv.Peers.Outbound;

/// <summary>The kernel's view of the data written to a TCP connection. Writes say little about a link: they succeed on
/// a dead one until the send buffer is full, and block for long on a slow one.</summary>
/// <param name="AcknowledgedBytes">All bytes that the peer's host has acknowledged.</param>
/// <param name="IsPending">Whether further bytes are unsent or unacknowledged.</param>
internal readonly record struct SendProgress(ulong AcknowledgedBytes, bool IsPending)
{
    // Linux's TCP_INFO, and the offsets of tcpi_unacked, tcpi_bytes_acked and tcpi_notsent_bytes in its result.
    private const int TcpInfo = 11;
    private const int UnacknowledgedOffset = 24;
    private const int AcknowledgedOffset = 120;
    private const int UnsentOffset = 144;
    private const int InfoBytes = UnsentOffset + sizeof(uint);

    /// <summary>Returns the default value if the socket is closed, or if it or the kernel has no such counters.
    /// </summary>
    public static SendProgress Of(Socket? socket)
    {
        Span<byte> info = stackalloc byte[InfoBytes];
        try
        {
            if (socket?.GetRawSocketOption((int)SocketOptionLevel.Tcp, TcpInfo, info) != InfoBytes)
                return default;
        }
        catch (Exception fault) when (fault is SocketException or ObjectDisposedException)
        {
            return default;
        }

        ulong acknowledged = MemoryMarshal.Read<ulong>(info[AcknowledgedOffset..]);
        bool isPending = MemoryMarshal.Read<uint>(info[UnacknowledgedOffset..]) > 0
            || MemoryMarshal.Read<uint>(info[UnsentOffset..]) > 0;
        return acknowledged == 0 ? default : new SendProgress(acknowledged, isPending);
    }
}
