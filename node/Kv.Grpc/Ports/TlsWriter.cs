using System.IO.Pipelines;
using System.Net.Security;

namespace Kv.Grpc;

/// <summary>The output of a TLS connection. It encrypts a small buffer as soon as that is full, while the bytes are
/// still in the processor's cache. A flush then sends all records together.</summary>
/// <param name="tls">Writes to <paramref name="records"/> through a <see cref="PipeStream"/>, so it never waits.
/// </param>
internal sealed class TlsWriter(SslStream tls, PipeWriter records) : PipeWriter
{
    // Two full records, which is the most that SslStream encrypts at once.
    private const int BufferBytes = 32 * 1024;

    private byte[]? _buffer;
    private int _used;
    private long _unflushed;
    private IOException? _fault;

    public override bool CanGetUnflushedBytes => true;

    public override long UnflushedBytes => _unflushed;

    public override Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (_buffer is not null && _buffer.Length - _used < Math.Max(sizeHint, 1))
            Encrypt();
        _buffer ??= BoundedArrayPool.Rent(Math.Max(sizeHint, BufferBytes));
        return _buffer.AsMemory(_used);
    }

    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public override void Advance(int bytes)
    {
        _used += bytes;
        _unflushed += bytes;
    }

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        Encrypt();
        _unflushed = 0;
        return _fault is null ? records.FlushAsync(cancellationToken) : ValueTask.FromException<FlushResult>(_fault);
    }

    public override void CancelPendingFlush() => records.CancelPendingFlush();

    /// <summary>Closing the connection sends the last records.</summary>
    public override void Complete(Exception? exception = null) => Encrypt();

    // Writers expect a broken connection to show in a flush, and not when they ask for memory.
    private void Encrypt()
    {
        if (_buffer is not { } buffer)
            return;
        try
        {
            if (_used > 0 && _fault is null)
                tls.Write(buffer.AsSpan(0, _used));
        }
        catch (IOException fault)
        {
            _fault = fault;
        }
        finally
        {
            (_buffer, _used) = (null, 0);
            BoundedArrayPool.Return(buffer);
        }
    }
}
