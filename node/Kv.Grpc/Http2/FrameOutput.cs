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

    /// <summary>Commits the written bytes to the transport. The caller must then flush it.</summary>
    public void End()
    {
        if (_used > 0)
            _transport!.Advance(_used);
        _room = default;
        _used = 0;
    }
}
