using System.Buffers;
using System.IO.Pipelines;
using Grpc.Core;
using Kv.Grpc.Wire;
using Kv.Memory;

namespace Kv.Grpc;

/// <summary>Gives Grpc.AspNetCore one complete, uncompressed message per read. <see cref="RequestReader"/> has checked
/// it against the size limit and the budget, and reports malformed messages with etcd's texts.</summary>
internal sealed class TypedRequestBody(GrpcCall call) : PipeReader
{
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        bool isSingle = call.Called.Type is MethodType.Unary or MethodType.ServerStreaming;
        ReadOnlySequence<byte>? next = isSingle
            ? await call.Requests.ReadOnlyAsync()
            : await call.Requests.ReadNextAsync(cancellationToken);
        if (next is not { } message)
            return new ReadResult(ReadOnlySequence<byte>.Empty, isCanceled: false, isCompleted: true);

        byte[] frame = new byte[MessageFrame.PrefixBytes + message.Length];
        MessageFrame.WritePrefix(frame, isCompressed: false, (uint)message.Length);
        message.CopyTo(frame.AsSpan(MessageFrame.PrefixBytes));
        call.CountReceived(message.Length);
        if (isSingle && message.Length > MemoryBudget.SmallBytes)
            call.HoldParsed(message.Length);
        call.Requests.Release();
        return new ReadResult(new ReadOnlySequence<byte>(frame), isCanceled: false, isCompleted: isSingle);
    }

    public override bool TryRead(out ReadResult result) => throw new NotSupportedException();

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    // A complete message is always consumed, and it is a copy, so there is nothing to keep or release.
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
    }

    public override void CancelPendingRead() => throw new NotSupportedException();

    public override void Complete(Exception? exception = null) => throw new NotSupportedException();
}
