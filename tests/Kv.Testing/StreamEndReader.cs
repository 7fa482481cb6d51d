using System.Buffers.Binary;
using System.Net.Sockets;

namespace Kv.Testing;

/// <summary>Reads HTTP/2 frames from a server and counts the streams that end, successfully or not. Does not allocate.
/// </summary>
public sealed class StreamEndReader(Socket socket)
{
    private readonly byte[] _received = new byte[64 * 1024];
    private int _kept;

    /// <summary>Reads until the given number of further streams have ended.</summary>
    public void Await(int count)
    {
        while (count > 0)
            count -= Receive();
    }

    private int Receive()
    {
        int read = socket.Receive(_received.AsSpan(_kept));
        if (read == 0)
            throw new IOException("The server ended the connection.");

        int length = _kept + read;
        int ended = 0;
        int offset = 0;
        while (length - offset >= RawHttp2.FrameHeaderBytes)
        {
            int payload = BinaryPrimitives.ReadInt32BigEndian(_received.AsSpan(offset)) >>> 8;
            if (length - offset < RawHttp2.FrameHeaderBytes + payload)
                break;
            if (Ends(_received.AsSpan(offset, RawHttp2.FrameHeaderBytes + payload)))
                ended++;
            offset += RawHttp2.FrameHeaderBytes + payload;
        }

        _kept = length - offset;
        _received.AsSpan(offset, _kept).CopyTo(_received);
        return ended;
    }

    private static bool Ends(ReadOnlySpan<byte> frame)
    {
        byte flags = frame[4];
        return frame[3] switch
        {
            RawHttp2.Headers or RawHttp2.Data => (flags & RawHttp2.EndStream) != 0,

            // A reset with NO_ERROR only follows a complete response, to stop the request body, so do not count it
            // twice.
            RawHttp2.Reset => BinaryPrimitives.ReadInt32BigEndian(frame[RawHttp2.FrameHeaderBytes..]) != 0,
            RawHttp2.GoAway => throw new IOException("The server sent GOAWAY."),
            _ => false,
        };
    }
}
