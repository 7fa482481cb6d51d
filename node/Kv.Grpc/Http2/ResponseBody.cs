using System.Buffers;
using System.IO.Pipelines;
using Kv.Grpc.Wire;
using Kv.Memory;

namespace Kv.Grpc.Http2;

/// <summary>The body of a response. It starts in a fixed buffer, which is enough for most responses. Bytes that do not
/// fit, or that follow a flush, go through a pipe. A flush makes the connection send the headers and the body so far.
/// Large parts are not copied here at all; see <see cref="SendAsync"/>.</summary>
internal sealed class ResponseBody(Http2Stream stream, PipeOptions options) : PipeWriter, IPullingBody
{
    private const int FirstBytes = 1024;
    private const int BufferedBytesMax = 64 * 1024;
    private const int NotShown = -1;
    private const int ReaderEnd = 1;
    private const int WriterEnd = 2;

    private readonly Pipe _pipe = new(options);
    private readonly byte[] _first = new byte[FirstBytes];
    private int _written;
    private int _sent;
    private bool _isPiped;
    private PulledBytes? _pulled;

    /// <summary>Bytes in the pipe that the application has not flushed yet.</summary>
    private long _unflushed;

    /// <summary>Flushed bytes that are still in the pipe. The budget counts them in whole blocks.</summary>
    private long _unsent;

    /// <summary>The pipe frees its memory only when both of its ends are done.</summary>
    private int _done;

    /// <summary>The number of bytes of <see cref="_first"/> that the I/O loop may send. Once it is set, neither it nor
    /// the decision to use the pipe changes.</summary>
    private int _shown = NotShown;

    /// <summary>What <see cref="TryRead"/> has got from the pipe. Null unless the pipe waits to be advanced.</summary>
    private ReadOnlySequence<byte>? _piped;

    /// <summary>The bytes that are still to be sent of the current gRPC message, with its prefix. Zero between
    /// messages.</summary>
    private long _messageBytesLeft;

    /// <summary>Whether anything was written.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>Thread-safe.</summary>
    public long UnsentBytes => Volatile.Read(ref _unsent);

    /// <summary>What follows the pipe's bytes. Read this before the pipe, which may get more bytes in between.
    /// Thread-safe.</summary>
    public PulledBytes? Pulled => Volatile.Read(ref _pulled);

    // The members below are used by the connection's I/O loop.

    /// <summary>Whether the body consists of gRPC messages. Set it before the first read.</summary>
    public bool HoldsMessages { get; set; }

    /// <summary>Finds the buffered bytes. If this returns true, the caller must go on with <see cref="Divide"/> and
    /// <see cref="Send"/>, or with <see cref="SendNothing"/>.</summary>
    /// <param name="isLast">Whether these bytes complete the body.</param>
    /// <returns>False if no bytes are available yet and the body is not complete.</returns>
    public bool TryRead(out long bytes, out bool isLast)
    {
        (bytes, isLast) = (0, false);
        int shown = Volatile.Read(ref _shown);
        if (shown == NotShown)
            return false;

        (bytes, isLast) = (shown - _sent, !_isPiped);
        if (!_isPiped || !_pipe.Reader.TryRead(out ReadResult read))
            return bytes > 0 || isLast;
        _piped = read.Buffer;
        (bytes, isLast) = (bytes + read.Buffer.Length, read.IsCompleted);
        return true;
    }

    /// <summary>Chooses the DATA frames for up to so many of the buffered bytes. A frame ends where a gRPC message
    /// does, and a message is divided only if it cannot be sent at once. The protocol does not ask for that, but Go's
    /// server does it, and a client with a gRPC layer of its own, such as Erlang's, takes one message from a frame.
    /// </summary>
    /// <param name="frames">Receives the size of each frame.</param>
    /// <returns>The sum of those sizes.</returns>
    public int Divide(int bytesMax, List<int> frames)
    {
        int total = HoldsMessages && bytesMax > 0 ? (int)Math.Min(bytesMax, MeasureMessage()) : bytesMax;
        CountInMessage(total);
        frames.Clear();
        frames.Add(total);
        int firstBytes = _shown - _sent;
        if (total == bytesMax || total < firstBytes)
            return total;

        // Whole messages from the pipe can follow.
        ReadOnlySequence<byte> rest = _piped!.Value.Slice(total - firstBytes);
        while (total < bytesMax)
        {
            long bytes = MessageFrame.TotalBytes(rest);
            if (bytes > bytesMax - total)
                break;
            frames.Add((int)bytes);
            total += (int)bytes;
            rest = rest.Slice(bytes);
        }

        return total;
    }

    /// <summary>Writes the frames that <see cref="Divide"/> has chosen, and consumes their bytes.</summary>
    /// <param name="head">The header of one frame that has all those bytes.</param>
    public void Send(FrameOutput output, ReadOnlySpan<byte> head, List<int> frames)
    {
        var piped = new SequenceReader<byte>(_piped.GetValueOrDefault());
        for (int index = 0; index < frames.Count; index++)
        {
            output.WriteDataHead(head, frames[index], isLast: index == frames.Count - 1);
            int firstBytes = Math.Min(frames[index], _shown - _sent);
            output.Write(_first.AsSpan(_sent, firstBytes));
            _sent += firstBytes;
            output.Write(ref piped, frames[index] - firstBytes);
        }

        EndRead(piped.Consumed);
    }

    public void SendNothing() => EndRead(0);

    /// <summary>Notes bytes of the current message that go into a frame. The caller does that for those of
    /// <see cref="Pulled"/>, which never reach beyond their message.</summary>
    public void CountInMessage(int bytes)
    {
        if (HoldsMessages)
            _messageBytesLeft -= bytes;
    }

    /// <summary>Stops sending the body.</summary>
    /// <param name="isGivenUp">Whether the stream was aborted, so that the application may still be writing.</param>
    public void Close(bool isGivenUp)
    {
        if (!isGivenUp && !_isPiped)
            return;
        _pipe.Reader.Complete();
        OnDone(ReaderEnd);
        Pulled?.Stop();
    }

    /// <summary>Prepares for another response. The reader and the writer must both have completed.</summary>
    public void Reset()
    {
        // An aborted stream has completed the pipe's reader, even if the application never wrote to the pipe.
        if (_isPiped || (_done & ReaderEnd) != 0)
        {
            _pipe.Writer.Complete();
            _pipe.Reset();
        }

        HasBegun = false;
        _isPiped = false;
        _written = 0;
        _sent = 0;
        _piped = null;
        _messageBytesLeft = 0;
        _unsent = 0;
        _done = 0;
        _shown = NotShown;
    }

    // The members below are used by the application.

    public override Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (!_isPiped && _first.Length - _written >= Math.Max(sizeHint, 1))
            return _first.AsMemory(_written);
        _isPiped = true;
        return _pipe.Writer.GetMemory(sizeHint);
    }

    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public override void Advance(int bytes)
    {
        HasBegun = true;
        if (_isPiped)
        {
            _pipe.Writer.Advance(bytes);
            _unflushed += bytes;
        }
        else
        {
            _written += bytes;
        }
    }

    /// <summary>Waits for the client if much is unsent. While memory is short, one block is much.</summary>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        bool isOpen = Flush();
        long unsent = UnsentBytes;
        if (isOpen && unsent >= MemoryBudget.SmallBytes
            && (unsent >= BufferedBytesMax || !stream.Connection.Slot.Memory.MayBuffer))
        {
            return WaitAsync(new PulledBytes(source: null, bytes: 0, isPinning: false), cancellationToken);
        }

        stream.Start();
        return new(new FlushResult(isCanceled: false, isCompleted: !isOpen));
    }

    public ValueTask<FlushResult> SendAsync(
        IByteSource source, long bytes, bool isPinning, CancellationToken cancellationToken)
    {
        _ = Flush();
        return WaitAsync(new PulledBytes(source, bytes, isPinning), cancellationToken);
    }

    public override void CancelPendingFlush() => _pipe.Writer.CancelPendingFlush();

    public override void Complete(Exception? exception = null)
    {
        _isPiped |= exception is not null;
        if (_isPiped)
        {
            ChargeUnflushed();
            _pipe.Writer.Complete(exception);
            OnDone(WriterEnd);
        }

        Show();
    }

    private static long Blocks(long bytes) => bytes - (bytes % MemoryBudget.SmallBytes);

    // The MessageWriter commits a prefix in one piece, so all of it is either in the fixed buffer or in the pipe.
    private long MeasureMessage()
    {
        if (_messageBytesLeft == 0)
        {
            _messageBytesLeft = _sent < _shown
                ? MessageFrame.TotalBytes(_first.AsSpan(_sent))
                : MessageFrame.TotalBytes(_piped!.Value);
        }

        return _messageBytesLeft;
    }

    private void EndRead(long pipedBytes)
    {
        if (_piped is not { } piped)
            return;
        _piped = null;
        _pipe.Reader.AdvanceTo(piped.GetPosition(pipedBytes));
        Charge(-pipedBytes);
    }

    // The pipe never pauses its writer. Returns false if the stream has closed.
    private bool Flush()
    {
        _isPiped = true;
        ChargeUnflushed();
        Show();
        ValueTask<FlushResult> flushed = _pipe.Writer.FlushAsync();
        return flushed.IsCompletedSuccessfully && !flushed.Result.IsCompleted;
    }

    private async ValueTask<FlushResult> WaitAsync(PulledBytes pulled, CancellationToken cancellationToken)
    {
        Interlocked.Exchange(ref _pulled, pulled);
        if ((Volatile.Read(ref _done) & ReaderEnd) != 0)
            pulled.Stop();
        stream.Start();
        using (cancellationToken.UnsafeRegister(static pulled => ((PulledBytes)pulled!).Stop(), pulled))
            await pulled.Task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Volatile.Write(ref _pulled, null);
        return new FlushResult(isCanceled: false, isCompleted: pulled.Task.IsCanceled);
    }

    private void ChargeUnflushed()
    {
        Charge(_unflushed);
        _unflushed = 0;
    }

    private void Charge(long bytes)
    {
        if (bytes == 0)
            return;
        long unsent = Interlocked.Add(ref _unsent, bytes);
        stream.Connection.Slot.Memory.Responses.Add(Blocks(unsent) - Blocks(unsent - bytes));
    }

    private void OnDone(int end)
    {
        if ((Interlocked.Or(ref _done, end) | end) == (ReaderEnd | WriterEnd))
            stream.Connection.Slot.Memory.Responses.Add(-Blocks(Interlocked.Exchange(ref _unsent, 0)));
    }

    // Must run before the pipe becomes readable, because the fixed buffer has to be sent first.
    private void Show()
    {
        if (_shown == NotShown)
            Volatile.Write(ref _shown, _written);
    }
}
