using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using Google.Protobuf;

namespace Kv.Benchmarks.Lean;

/// <summary>The types of HTTP/2 frames (RFC 9113, section 6).</summary>
internal enum FrameType
{
    Data = 0,
    Headers = 1,
    Reset = 3,
    Settings = 4,
    Ping = 6,
    GoAway = 7,
    WindowUpdate = 8,
}

/// <summary>Encodes the frames of one connection. It indexes request headers, as real clients do.</summary>
internal sealed class Frames(Uri server)
{
    public const int HeadBytes = 9;
    public const int PayloadBytesMax = 16 * 1024;
    public const int EndsStream = 1;
    public const int Acknowledges = 1;
    public const int IsPadded = 8;

    private const int EndsHeaders = 4;
    private const int FirstDynamicIndex = 62;

    private readonly List<string> _indexed = [];
    private readonly ArrayBufferWriter<byte> _block = new();

    /// <summary>Returns the payload, which the caller must fill before anything else is written.</summary>
    public static Span<byte> Add(IBufferWriter<byte> output, FrameType type, int flags, int stream, int length)
    {
        Span<byte> frame = output.GetSpan(HeadBytes + length);
        BinaryPrimitives.WriteInt32BigEndian(frame, (length << 8) | (int)type);
        frame[4] = (byte)flags;
        BinaryPrimitives.WriteInt32BigEndian(frame[5..], stream);
        output.Advance(HeadBytes + length);
        return frame.Slice(HeadBytes, length);
    }

    public static void AddNumber(IBufferWriter<byte> output, FrameType type, int stream, int number) =>
        BinaryPrimitives.WriteInt32BigEndian(Add(output, type, flags: 0, stream, sizeof(int)), number);

    /// <param name="length">The message's length with its prefix. It must fit into one frame.</param>
    public static void AddMessage(IBufferWriter<byte> output, int stream, IMessage message, int length, bool isLast)
    {
        Span<byte> payload = Add(output, FrameType.Data, isLast ? EndsStream : 0, stream, length);
        payload[0] = 0;
        BinaryPrimitives.WriteInt32BigEndian(payload[1..], length - LeanCall.PrefixBytes);
        message.WriteTo(payload[LeanCall.PrefixBytes..]);
    }

    public void AddHeaders(IBufferWriter<byte> output, int stream, string path)
    {
        _block.ResetWrittenCount();
        AddField(":method", "POST");
        AddField(":scheme", server.Scheme);
        AddField(":path", path);
        AddField(":authority", server.Authority);
        AddField("content-type", "application/grpc");
        AddField("te", "trailers");
        _block.WrittenSpan.CopyTo(Add(output, FrameType.Headers, EndsHeaders, stream, _block.WrittenCount));
    }

    // RFC 7541, section 6. No two names have the same value, and so few fields never fill the server's table.
    private void AddField(string name, string value)
    {
        int at = _indexed.IndexOf(value);
        if (at >= 0)
        {
            _block.Write([(byte)(0x80 | (FirstDynamicIndex + _indexed.Count - 1 - at))]);
            return;
        }

        _indexed.Add(value);
        _block.Write<byte>([0x40]);
        AddText(name);
        AddText(value);
    }

    private void AddText(string text)
    {
        const int Continues = 0x7f;
        int rest = text.Length - Continues;
        _block.Write([(byte)Math.Min(text.Length, Continues)]);
        for (; rest > Continues; rest >>= 7)
            _block.Write([(byte)(0x80 | (rest & Continues))]);
        if (rest >= 0)
            _block.Write([(byte)rest]);
        Encoding.ASCII.GetBytes(text, _block);
    }
}
