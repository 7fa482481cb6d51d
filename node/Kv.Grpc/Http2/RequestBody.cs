using System.Buffers;
using System.IO.Pipelines;

namespace Kv.Grpc.Http2;

/// <summary>The body of a request. Most bodies are small and complete before the application reads them, and are served
/// from a fixed buffer. All others go through a pipe.</summary>
internal sealed class RequestBody(PipeOptions options) : PipeReader
{
    private const int SmallBytes = 512;

    private readonly Pipe _pipe = new(options);
    private readonly byte[] _small = new byte[SmallBytes];
    private int _length;
    private int _taken;
    private bool _isPiped;
    private volatile bool _cancelsOnBreak;

    // The members below are used by the connection's I/O loop.

    public void Write(ReadOnlySpan<byte> bytes)
    {
        if (!_isPiped && bytes.TryCopyTo(_small.AsSpan(_length)))
        {
            _length += bytes.Length;
            return;
        }

        UsePipe();
        _pipe.Writer.Write(bytes);
    }

    /// <summary>Switches to the pipe. Must be called before the application gets an incomplete body.</summary>
    public void UsePipe()
    {
        if (_isPiped)
            return;
        _isPiped = true;
        _pipe.Writer.Write(_small.AsSpan(0, _length));
    }

    /// <summary>Completes when the application has read the bytes received so far.</summary>
    public ValueTask<FlushResult> FlushAsync() => _pipe.Writer.FlushAsync();

    /// <summary>Marks the body as complete.</summary>
    public void End()
    {
        if (_isPiped)
            _pipe.Writer.Complete();
    }

    /// <summary>Aborts an incomplete body, so that reads throw the given exception, or see a cancellation.</summary>
    public void Break(IOException fault)
    {
        UsePipe();
        bool cancels = _cancelsOnBreak;
        if (cancels)
            _pipe.Reader.CancelPendingRead();
        _pipe.Writer.Complete(cancels ? null : fault);
    }

    /// <summary>Prepares for another request. The reader and the writer must both have completed.</summary>
    public void Reset()
    {
        if (_isPiped)
            _pipe.Reset();
        _isPiped = false;
        _cancelsOnBreak = false;
        _length = 0;
        _taken = 0;
    }

    // The members below are used by the application.

    /// <summary>Only for a reader that does not read on after a cancelled read.</summary>
    public void CancelOnBreak() => _cancelsOnBreak = true;

    public override bool TryRead(out ReadResult result)
    {
        if (_isPiped)
            return _pipe.Reader.TryRead(out result);
        result = Rest();
        return true;
    }

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
        _isPiped ? _pipe.Reader.ReadAsync(cancellationToken) : new ValueTask<ReadResult>(Rest());

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        if (_isPiped)
            _pipe.Reader.AdvanceTo(consumed, examined);
        else
            _taken = consumed.GetInteger();
    }

    /// <summary>Affects only the pipe, because reads from the fixed buffer never wait.</summary>
    public override void CancelPendingRead()
    {
        if (_isPiped)
            _pipe.Reader.CancelPendingRead();
    }

    public override void Complete(Exception? exception = null)
    {
        if (_isPiped)
            _pipe.Reader.Complete(exception);
    }

    private ReadResult Rest() =>
        new(new ReadOnlySequence<byte>(_small, _taken, _length - _taken), isCanceled: false, isCompleted: true);
}
