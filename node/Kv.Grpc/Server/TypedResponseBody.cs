using System.Buffers.Binary;
using System.IO.Pipelines;
using Kv.Grpc.Wire;

namespace Kv.Grpc;

/// <summary>Directs the messages that Grpc.AspNetCore writes into the call's <see cref="MessageWriter"/> without
/// copying them, so that they are counted and compressed like raw responses. Writing to a disconnected client throws
/// <see cref="OperationCanceledException"/>.</summary>
internal sealed class TypedResponseBody(GrpcCall call) : PipeWriter
{
    // Uncommitted memory of the transport. The length is read from it, and the MessageWriter writes the real prefix.
    private Memory<byte> _prefix;

    // Zero between messages.
    private long _remainingBytes;

    public override Memory<byte> GetMemory(int sizeHint = 0) => _remainingBytes > 0
        ? call.Reply.GetMemory(sizeHint)
        : _prefix = call.Transport.ResponseBody.Writer.GetMemory(sizeHint);

    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public override void Advance(int bytes)
    {
        if (bytes == 0)
            return;
        if (_remainingBytes == 0)
        {
            Invariant.Require(bytes == MessageFrame.PrefixBytes);
            _remainingBytes = BinaryPrimitives.ReadUInt32BigEndian(_prefix.Span[1..]);
            call.BeginMessage(_remainingBytes);
        }
        else
        {
            Invariant.Require(bytes <= _remainingBytes);
            call.Reply.Advance(bytes);
            _remainingBytes -= bytes;
        }

        if (_remainingBytes == 0)
            call.FinishReply();
    }

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        Invariant.Require(_remainingBytes == 0);

        // A client that does not read its responses must not hold a call beyond its deadline.
        return call.FlushAsync(
            !cancellationToken.CanBeCanceled && call.HasDeadline ? call.CancellationToken : cancellationToken);
    }

    public override void CancelPendingFlush() => throw new NotSupportedException();

    public override void Complete(Exception? exception = null) => throw new NotSupportedException();
}
