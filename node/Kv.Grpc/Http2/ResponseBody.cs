using System.Buffers;
using System.IO.Pipelines;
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

    /// <summary>Whether anything was written.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>Thread-safe.</summary>
    public long UnsentBytes => Volatile.Read(ref _unsent);

    /// <summary>What follows the pipe's bytes. Read this before the pipe, which may get more bytes in between.
    /// Thread-safe.</summary>
    public PulledBytes? Pulled => Volatile.Read(ref _pulled);

    // The members below are used by the connection's I/O loop.

    /// <summary>Returns false if no bytes are available yet and the body is not complete.</summary>
    public bool TryRead(out ReadOnlySequence<byte> bytes, out bool isLast)
    {
        int shown = Volatile.Read(ref _shown);
        if (shown == NotShown)
        {
            bytes = default;
            isLast = false;
            return false;
        }

        if (_sent < shown || !_isPiped)
        {
            bytes = new ReadOnlySequence<byte>(_first, _sent, shown - _sent);
            isLast = !_isPiped;
            return true;
        }

        bool isRead = _pipe.Reader.TryRead(out ReadResult read);
        bytes = read.Buffer;
        isLast = read.IsCompleted;
        return isRead;
    }

    /// <summary>Consumes the body up to the position that has been sent.</summary>
    public void OnSent(SequencePosition sent, long bytes)
    {
        if (_sent < _shown)
        {
            _sent = sent.GetInteger();
        }
        else if (_isPiped)
        {
            _pipe.Reader.AdvanceTo(sent);
            Charge(-bytes);
        }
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
