using System.Buffers.Binary;
using System.Net.Sockets;
using Kv.Testing;

namespace Kv.Node.Tests.Grpc;

/// <summary>An HTTP/2 frame that a server has sent.</summary>
internal sealed record RawFrame(byte Type, byte Flags, byte[] Payload)
{
    /// <summary>Reads frames up to and including the first one of the given type.</summary>
    public static List<RawFrame> Read(Socket socket, byte until)
    {
        using var stream = new NetworkStream(socket);
        var frames = new List<RawFrame>();
        byte[] head = new byte[RawHttp2.FrameHeaderBytes];
        do
        {
            stream.ReadExactly(head);
            byte[] payload = new byte[BinaryPrimitives.ReadInt32BigEndian(head) >>> 8];
            stream.ReadExactly(payload);
            frames.Add(new RawFrame(head[3], head[4], payload));
        }
        while (frames[^1].Type != until);

        return frames;
    }

    /// <summary>Waits until the connection has processed its input and its expired timers, and returns the frames that
    /// it has sent. This takes two pings, because the reply to a ping overtakes queued frames.</summary>
    public static List<RawFrame> Drain(Socket socket) => [.. Ping(socket), .. Ping(socket)];

    private static List<RawFrame> Ping(Socket socket)
    {
        socket.Send(RawHttp2.Frame(RawHttp2.Ping, 0, 0, new byte[8]));
        List<RawFrame> frames = Read(socket, until: RawHttp2.Ping);
        Assert.Equal(RawHttp2.Acknowledges, frames[^1].Flags);
        return frames[..^1];
    }
}
