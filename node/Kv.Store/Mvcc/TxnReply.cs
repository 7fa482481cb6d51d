using System.Buffers;
using Kv.Wire;

namespace Kv.Store;

/// <summary>Builds a transaction's response from encoded <c>ResponseOp</c>s. A nested response is written first, and
/// its length prefix is inserted afterwards.
/// <code>
/// TxnResponse   { 1 header | 2 succeeded | 3 ResponseOp, ... }
/// ResponseOp    { 1 range, 2 put, 3 delete or 4 txn }
/// </code></summary>
internal sealed class TxnReply
{
    private const int SucceededField = 2;
    private const int ResponseField = 3;
    private const int HeaderField = 1;
    private const int KeptBytesMax = 64 << 10;
    private const int FirstBytes = 512;

    // The maximum size of the framing before an operation's response or a nested transaction's responses.
    private const int FrameBytesMax = 16;

    // Room before the operations for the response's header and result, so that the array can be handed over.
    private const int HeadBytes = ReplyHeader.BytesMax + 2;

    private IBufferWriter<byte>? _destination;
    private byte[] _bytes = new byte[FirstBytes];
    private int _length;
    private long _bytesMax;

    /// <summary>Whether the response exceeded its size limit. If so, all of it is discarded.</summary>
    public bool IsTooLarge { get; private set; }

    /// <summary>Whether the response was discarded only because its memory could not be reserved.</summary>
    public bool LacksMemory { get; private set; }

    /// <summary>Starts a response with a size limit of <paramref name="bytesMax"/>.</summary>
    public void Start(long bytesMax, IBufferWriter<byte>? destination)
    {
        (_bytesMax, _destination) = (bytesMax + HeadBytes, destination);
        (IsTooLarge, LacksMemory) = (false, false);
        Clear();
    }

    /// <summary>Reserves space for one operation's response. Returns false if that exceeds the size limit.</summary>
    public bool TryAddResponse(RequestOpKind kind, long length, out Span<byte> content)
    {
        content = default;
        if (!HasRoom(length))
            return false;
        int operation = ProtoWriter.SizeOfMessage((int)length);
        var writer = new ProtoWriter(Take(ProtoWriter.SizeOfMessage(operation)));
        writer.Begin(ResponseField, operation);
        writer.Begin((int)kind, length);
        content = writer.Take((int)length);
        return true;
    }

    /// <summary>Starts the response of a nested transaction, with an empty header. <see cref="EndNested"/> completes
    /// it.</summary>
    public int BeginNested(bool succeeded)
    {
        int start = _length;
        if (!HasRoom(0))
            return start;
        var writer = new ProtoWriter(Take(2 + ProtoWriter.SizeOfNumber(succeeded ? 1 : 0)));
        writer.Begin(HeaderField, 0);
        writer.Number(SucceededField, succeeded ? 1 : 0);
        return start;
    }

    public void EndNested(int start)
    {
        if (!HasRoom(0))
            return;
        int length = _length - start;
        int operation = ProtoWriter.SizeOfMessage(length);
        int gap = ProtoWriter.SizeOfMessage(operation) - length;
        Take(gap);
        _bytes.AsSpan(start, length).CopyTo(_bytes.AsSpan(start + gap));
        var writer = new ProtoWriter(_bytes.AsSpan(start));
        writer.Begin(ResponseField, operation);
        writer.Begin((int)RequestOpKind.Txn, length);
    }

    /// <summary>Passes the complete TxnResponse to the destination.</summary>
    public void Finish(in ReplyHeader header, long revision, bool succeeded)
    {
        int start = HeadBytes - header.SizeOf(revision) - ProtoWriter.SizeOfNumber(succeeded ? 1 : 0);
        var writer = new ProtoWriter(_bytes.AsSpan(start..HeadBytes));
        header.Write(ref writer, revision);
        writer.Number(SucceededField, succeeded ? 1 : 0);
        if (_bytes.Length > KeptBytesMax && _destination is ResponseBuffer buffer)
        {
            buffer.Adopt(_bytes, start, _length);
        }
        else
        {
            _bytes.AsSpan(start.._length).CopyTo(_destination!.GetSpan(_length - start));
            _destination.Advance(_length - start);
        }

        _destination = null;
        Clear();
    }

    private bool HasRoom(long length)
    {
        if (IsTooLarge)
            return false;
        long needed = _length + length + FrameBytesMax;
        if (needed <= _bytesMax && TryGrow(needed))
            return true;
        (IsTooLarge, LacksMemory) = (true, needed <= _bytesMax);
        Clear();
        return false;
    }

    private bool TryGrow(long needed)
    {
        long capacity = needed <= _bytes.Length ? _bytes.Length : Math.Clamp(2L * _bytes.Length, needed, _bytesMax);
        long reserved = capacity > KeptBytesMax ? capacity : needed;
        return (_destination is null || ResponseBuffer.TryReserve(_destination, reserved))
            && ResponseBuffer.TryResize(ref _bytes, capacity);
    }

    private void Clear()
    {
        _length = HeadBytes;
        if (_bytes.Length > KeptBytesMax)
            _bytes = new byte[FirstBytes];
    }

    private Span<byte> Take(int length)
    {
        Span<byte> taken = _bytes.AsSpan(_length, length);
        _length += length;
        return taken;
    }
}
