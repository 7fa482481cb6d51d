using System.Buffers;
using System.IO.Pipelines;

namespace Kv.Grpc;

/// <summary>Adapts a duplex pipe to the single stream that SslStream needs. Closing the stream leaves the pipe open.
/// Writes stay in the pipe until a flush, so that many records share one system call.</summary>
internal sealed class PipeStream(IDuplexPipe transport) : Stream
{
    private readonly Stream _input = transport.Input.AsStream(leaveOpen: true);
    private readonly PipeWriter _output = transport.Output;

    /// <summary>If set, the reader continues in this lane after each read.</summary>
    public BulkLane? Lane { get; set; }

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        Lane is { } lane && !buffer.IsEmpty
            ? ReadInLaneAsync(lane, buffer, cancellationToken)
            : _input.ReadAsync(buffer, cancellationToken);

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Write(buffer.Span);
        return default;
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override async Task FlushAsync(CancellationToken cancellationToken) =>
        await _output.FlushAsync(cancellationToken);

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Write(ReadOnlySpan<byte> buffer) => _output.Write(buffer);

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Flush()
    {
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    private async ValueTask<int> ReadInLaneAsync(
        BulkLane lane, Memory<byte> buffer, CancellationToken cancellationToken)
    {
        int count = await _input.ReadAsync(buffer, cancellationToken);
        await lane;
        cancellationToken.ThrowIfCancellationRequested();
        return count;
    }
}
