using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Logging;

/// <summary>Sends each line to systemd's journal as one datagram. If that fails, the line goes to
/// <paramref name="fallback"/>. The message has a length prefix, because it may contain line feeds.
/// <code>
/// PRIORITY=6 LF  SYSLOG_IDENTIFIER=etcd LF  MESSAGE LF  length (8 bytes, little-endian)  line  LF
/// </code></summary>
internal sealed class JournalOutput(string identifier, ILogOutput fallback) : ILogOutput
{
    private readonly UnixDomainSocketEndPoint _journal = new("/run/systemd/journal/socket");
    private readonly Socket _socket = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);

    public void Write(LogLine line)
    {
        string fields = $"PRIORITY={ToPriority(line.Level)}\nSYSLOG_IDENTIFIER={identifier}\nMESSAGE\n";
        Span<byte> length = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(length, line.Bytes.Length - 1);
        byte[] datagram = [.. Encoding.UTF8.GetBytes(fields), .. length, .. line.Bytes];
        try
        {
            _socket.SendTo(datagram, _journal);
        }
        catch (SocketException)
        {
            fallback.Write(line);
        }
    }

    public void Dispose()
    {
        _socket.Dispose();
        fallback.Dispose();
    }

    // The severities of syslog.
    private static int ToPriority(LogLevel level) => level switch
    {
        LogLevel.Trace or LogLevel.Debug => 7,
        LogLevel.Information => 6,
        LogLevel.Warning => 4,
        LogLevel.Error => 3,
        _ => 2,
    };
}
