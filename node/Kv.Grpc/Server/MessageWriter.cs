using System.Buffers;
using System.IO.Pipelines;
using Kv.Grpc.Wire;
using Kv.Memory;
using Microsoft.AspNetCore.Connections;

namespace Kv.Grpc;

/// <summary>Writes one message directly into the response pipe. The length is usually known only at the end, so the
/// writer reserves space for the prefix and fills it in before the pipe is flushed.
///
/// Unless <see cref="MayCopy"/> allows a message, call <see cref="DeclareLength"/> and then
/// <see cref="GrpcCall.WriteAsync"/>.</summary>
public sealed class MessageWriter : IBufferWriter<byte>
{
    private const int ChunkBytes = 512;
    private const int CopiedBytesMax = 64 * 1024;
    private const int CompressedBytesMax = 1024 * 1024;
    private const long Undeclared = -1;

    private CallTransport? _transport;
    private PipeWriter? _pipe;
    private TimeSpan _timeout;
    private ArrayBufferWriter<byte>? _staging;
    private bool _compresses;
    private Memory<byte> _chunk;
    private Memory<byte> _prefix;
    private int _used;
    private long _taken;
    private long _declared = Undeclared;

    internal MessageWriter()
    {
    }

    /// <summary>The number of message bytes written so far.</summary>
    public long Length => _taken + _used - (_prefix.IsEmpty ? 0 : MessageFrame.PrefixBytes);

    /// <summary>Whether any bytes of this call have been committed to the pipe.</summary>
    internal bool HasSent { get; private set; }

    internal bool IsDeclared => _declared != Undeclared;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (_chunk.Length - _used < Math.Max(sizeHint, 1))
            NextChunk(sizeHint);
        return _chunk[_used..];
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public void Advance(int count)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)count, (uint)(_chunk.Length - _used));
        _used += count;
    }

    /// <summary>Whether a message may be written at once, before the client can take it.</summary>
    public bool MayCopy(long bytes, long bytesMax = CopiedBytesMax) => bytes <= MemoryBudget.SmallBytes
        || (bytes <= bytesMax && _transport!.Slot is { Memory.MayBuffer: true });

    /// <summary>Announces the length of the message. Must be called before any of it is written.</summary>
    public void DeclareLength(long bytes)
    {
        Invariant.Require(Length == 0 && bytes is >= 0 and <= uint.MaxValue);
        if (_compresses && MayCopy(bytes, CompressedBytesMax))
            return; // the prefix needs the compressed length, which is not known yet

        // Compression buffers the whole message. gRPC allows any message of a compressed call to be uncompressed.
        _compresses = false;
        _ = GetMemory();
        MessageFrame.WritePrefix(_prefix.Span, isCompressed: false, (uint)bytes);
        _declared = bytes;
    }

    /// <summary>Sends the written part of a message of declared length, and waits until the client can accept more.
    /// </summary>
    public async ValueTask FlushAsync(CancellationToken cancellationToken)
    {
        Invariant.Require(IsDeclared || _compresses);
        if (_compresses)
            return;
        HandOver();
        if ((await _pipe!.FlushAsync(cancellationToken)).IsCompleted)
            throw new ConnectionAbortedException("The client disconnected.");
    }

    /// <inheritdoc cref="GrpcCall.TryWriteAsync"/>
    internal async ValueTask<bool> TryWriteAsync(
        IByteSource source, long bytes, bool isPinning, CancellationToken cancellationToken)
    {
        if (_compresses)
        {
            source.WriteTo(this, bytes);
            return true;
        }

        HandOver();
        _taken += bytes;
        if (_pipe is IPullingBody body)
            return !(await body.SendAsync(source, bytes, isPinning, cancellationToken)).IsCompleted;
        TimeSpan timeout = isPinning ? _timeout : Timeout.InfiniteTimeSpan;
        await PieceWriter.WriteAsync(source, bytes, _pipe!, _transport!.Memory, timeout, cancellationToken);
        return true;
    }

    /// <param name="compresses">Whether messages are compressed.</param>
    /// <param name="timeout">How long an in-process caller may stop reading a message that pins pages.</param>
    internal void Start(CallTransport transport, bool compresses, TimeSpan timeout)
    {
        (_transport, _pipe) = (transport, transport.ResponseBody.Writer);
        _timeout = timeout;
        _staging = compresses ? new ArrayBufferWriter<byte>() : null;
        HasSent = false;
        Clear();
    }

    /// <summary>Completes the message and commits it to the pipe. Returns its uncompressed length.</summary>
    internal long Finish()
    {
        if (_prefix.IsEmpty)
            NextChunk(sizeHint: 0);

        long length = Length;
        if (_compresses)
        {
            FinishCompressed();
            return length;
        }

        if (IsDeclared)
            Invariant.Require(length == _declared);
        else
            MessageFrame.WritePrefix(_prefix.Span, isCompressed: false, checked((uint)length));
        HandOver();
        Clear();
        return length;
    }

    /// <summary>Discards the message. Returns false if part of it is already committed to the pipe.</summary>
    internal bool TryDiscard()
    {
        if (_taken > 0 && !_compresses)
            return false;
        _staging?.ResetWrittenCount();
        Clear();
        return true;
    }

    /// <summary>Abandons the message so that the call can end with an error status. Returns false if the declared
    /// length has already been sent; the stream must then be reset.</summary>
    internal bool TryAbandon()
    {
        if (TryDiscard())
            return true;
        if (IsDeclared)
            return false;

        // Bytes in the pipe cannot be taken back, so frame them as a complete message. Clients ignore the message of a
        // failed unary call.
        MessageFrame.WritePrefix(_prefix.Span, isCompressed: false, checked((uint)Length));
        HandOver();
        Clear();
        return true;
    }

    private void FinishCompressed()
    {
        _staging!.Advance(_used);
        ReadOnlyMemory<byte> compressed = Gzip.Compress(_staging.WrittenSpan[MessageFrame.PrefixBytes..]);
        int total = MessageFrame.PrefixBytes + compressed.Length;
        Span<byte> span = _pipe!.GetSpan(total);
        MessageFrame.WritePrefix(span, isCompressed: true, (uint)compressed.Length);
        compressed.Span.CopyTo(span[MessageFrame.PrefixBytes..]);
        SendToPipe(total);
        _staging = new ArrayBufferWriter<byte>(); // an idle stream must not keep a large buffer
        Clear();
    }

    private void NextChunk(int sizeHint)
    {
        HandOver();
        bool isFirst = _prefix.IsEmpty;
        int requested = Math.Max(sizeHint, ChunkBytes) + (isFirst ? MessageFrame.PrefixBytes : 0);
        _chunk = _compresses ? _staging!.GetMemory(requested) : _pipe!.GetMemory(requested);
        if (!isFirst)
            return;
        _prefix = _chunk[..MessageFrame.PrefixBytes];
        _used = MessageFrame.PrefixBytes;
    }

    private void HandOver()
    {
        if (_used > 0)
        {
            if (_compresses)
                _staging!.Advance(_used);
            else
                SendToPipe(_used);
            _taken += _used;
        }

        _chunk = default;
        _used = 0;
    }

    private void SendToPipe(int bytes)
    {
        _pipe!.Advance(bytes);
        HasSent = true;
    }

    private void Clear()
    {
        _chunk = default;
        _prefix = default;
        _used = 0;
        _taken = 0;
        _declared = Undeclared;
        _compresses = _staging is not null;
    }
}
