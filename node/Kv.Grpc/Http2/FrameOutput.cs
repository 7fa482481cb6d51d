using System.Buffers;
using System.IO.Pipelines;

namespace Kv.Grpc.Http2;

/// <summary>Writes frames into the transport's buffer, and advances the writer once per buffer instead of once per
/// write.</summary>
internal sealed class FrameOutput
{
    private PipeWriter? _transport;
    private Memory<byte> _room;
    private int _used;
    private int _bytesMax;

    /// <summary>Bytes written since <see cref="Begin"/>.</summary>
    public int Written { get; private set; }

    public bool IsFull => Written >= _bytesMax;

    /// <summary>The most that one frame may carry.</summary>
    public int FrameBytesMax => _bytesMax;

    /// <param name="bytesMax">The last frame may end beyond this size.</param>
    public void Begin(PipeWriter transport, int bytesMax)
    {
        (_transport, _bytesMax) = (transport, bytesMax);
        Written = 0;
    }

    public void Write(ReadOnlySpan<byte> bytes)
    {
        Written += bytes.Length;
        while (true)
        {
            Span<byte> room = _room.Span[_used..];
            if (bytes.TryCopyTo(room))
            {
                _used += bytes.Length;
                return;
            }

            bytes[..room.Length].CopyTo(room);
            bytes = bytes[room.Length..];
            _used += room.Length;
            End();
            _room = _transport!.GetMemory();
        }
    }

    /// <summary>Writes the next bytes of a reader.</summary>
    public void Write(ref SequenceReader<byte> reader, int bytes)
    {
        while (bytes > 0)
        {
            int count = Math.Min(bytes, reader.UnreadSpan.Length);
            Invariant.Require(count > 0);
            Write(reader.UnreadSpan[..count]);
            reader.Advance(count);
            bytes -= count;
        }
    }

    /// <summary>Writes the header for one part of a DATA frame, so that the part becomes a frame of its own. Flow
    /// control counts only the payload, so nghttp2 need not know of that, which saves its cost for each frame.
    /// <code>
    ///   | length (3) | type (1) | flags (1) | stream (4) |
    /// </code></summary>
    /// <param name="whole">The header of the whole frame.</param>
    /// <param name="isLast">Whether this is the last part. Only that one may end the stream.</param>
    public void WriteDataHead(ReadOnlySpan<byte> whole, int payloadBytes, bool isLast) => Write(
    [
        (byte)(payloadBytes >> 16), unchecked((byte)(payloadBytes >> 8)), unchecked((byte)payloadBytes),
        whole[3], isLast ? whole[4] : (byte)0, whole[5], whole[6], whole[7], whole[8],
    ]);

    /// <summary>Commits the written bytes to the transport. The caller must then flush it.</summary>
    public void End()
    {
        if (_used > 0)
            _transport!.Advance(_used);
        _room = default;
        _used = 0;
    }
}
