using System.Buffers;
using System.IO.Pipelines;
using Grpc.Core;
using Kv.Grpc.Wire;
using Kv.Memory;

namespace Kv.Grpc;

/// <summary>Reads gRPC messages from a request body without copying them. A message is valid until
/// <see cref="Release"/>, which frees its space in the receive buffer.</summary>
internal sealed class RequestReader
{
    private PipeReader? _body;
    private MessageLimits _limits;
    private CallBudget? _budget;
    private CallReservation? _share;
    private SequencePosition _end;
    private bool _isHeld;
    private bool _endsOnCancel;
    private long _counted;

    /// <summary>The last message read. Valid until <see cref="Release"/>.</summary>
    public ReadOnlySequence<byte> Message { get; private set; }

    /// <summary>Whether a cancellation has ended the messages; see <see cref="EndOn"/>.</summary>
    public bool IsCancelled { get; private set; }

    public void Start(PipeReader body, MessageLimits limits, CallBudget? budget, CallReservation share)
    {
        _body = body;
        _limits = limits;
        _budget = budget;
        _share = share;
        _isHeld = false;
        _counted = 0;
        (_endsOnCancel, IsCancelled) = (false, false);
    }

    /// <summary>Makes <see cref="ReadNextAsync"/> return null after a cancellation, instead of throwing.</summary>
    public CancellationTokenRegistration EndOn(CancellationToken cancellationToken)
    {
        _endsOnCancel = true;
        return cancellationToken.UnsafeRegister(static body => ((PipeReader)body!).CancelPendingRead(), _body);
    }

    /// <summary>Reads the request of a call that must have exactly one. Returns false if it has not fully arrived.
    /// </summary>
    /// <exception cref="RpcException">The message is missing or malformed, or there is more than one.</exception>
    public bool TryReadOnly(out ReadOnlySequence<byte> message)
    {
        if (TryRead(out ReadResult read))
            return TryTakeOnly(read, out message);
        message = default;
        return false;
    }

    public async ValueTask<ReadOnlySequence<byte>> ReadOnlyAsync()
    {
        while (true)
        {
            ValueTask<ReadResult> reading = ReadAsync(CancellationToken.None);
            if (!reading.IsCompleted)
                _share!.AwaitRequest();
            if (TryTakeOnly(await reading, out ReadOnlySequence<byte> message))
                return _share!.TryResume() ? message : throw new RpcException(_budget!.Refusal);
        }
    }

    /// <summary>Reads the next message of a stream. Returns null at the end.</summary>
    public async ValueTask<ReadOnlySequence<byte>?> ReadNextAsync(CancellationToken cancellationToken)
    {
        while (!IsCancelled)
        {
            ReadResult read = await ReadAsync(cancellationToken);
            IsCancelled = read.IsCanceled;
            if (IsCancelled)
                break;
            if (MessageFrame.TryRead(read.Buffer, _limits, out MessageFrame frame))
                return Take(frame);
            if (read.IsCompleted)
                return read.Buffer.IsEmpty ? null : throw Truncated();
            Announce(read.Buffer);
            KeepForMore(read);
        }

        return null;
    }

    public void Release()
    {
        if (!_isHeld)
            return;
        _isHeld = false;
        Message = default;
        if (_counted != 0)
        {
            _share!.ReleaseBytes(_counted);
            _counted = 0;
        }

        try
        {
            _body!.AdvanceTo(_end);
        }
        catch (IOException)
        {
            // The client disconnected after the message arrived. The next read reports that.
        }
    }

    // A read error means that the client disconnected. Handlers see it as a cancellation.
    private static OperationCanceledException Gone(IOException fault) => new("The client disconnected.", fault);

    // An in-process caller cancels a call by cancelling the pending read. Cancel again so that all later reads fail
    // too.
    private OperationCanceledException CallCancelled(in ReadResult read)
    {
        _body!.AdvanceTo(read.Buffer.Start);
        _body.CancelPendingRead();
        return new OperationCanceledException("The client canceled the call.");
    }

    private static RpcException Truncated() => new(new Status(StatusCode.Internal, "unexpected EOF"));

    private bool TryRead(out ReadResult read)
    {
        try
        {
            if (!_body!.TryRead(out read))
                return false;
            return read.IsCanceled ? throw CallCancelled(read) : true;
        }
        catch (IOException fault)
        {
            throw Gone(fault);
        }
    }

    private async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            ReadResult read = await _body!.ReadAsync(cancellationToken);
            return read.IsCanceled && !_endsOnCancel ? throw CallCancelled(read) : read;
        }
        catch (IOException fault)
        {
            throw Gone(fault);
        }
    }

    private void KeepForMore(in ReadResult read)
    {
        try
        {
            _body!.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }
        catch (IOException fault)
        {
            throw Gone(fault);
        }
    }

    // Wait for the end of the stream before returning the message. Most clients send both in one frame, and finishing a
    // call before the client has closed its side costs an RST_STREAM.
    private bool TryTakeOnly(in ReadResult read, out ReadOnlySequence<byte> message)
    {
        message = default;
        if (MessageFrame.TryRead(read.Buffer, _limits, out MessageFrame frame))
        {
            if (read.Buffer.Length > MessageFrame.PrefixBytes + frame.Payload.Length)
            {
                throw new RpcException(new Status(
                    StatusCode.Internal,
                    "cardinality violation: received more than one request message for a call that takes one"));
            }

            if (read.IsCompleted)
            {
                message = Take(frame);
                return true;
            }
        }
        else if (read.IsCompleted)
        {
            throw read.Buffer.IsEmpty
                ? new RpcException(new Status(
                    StatusCode.Internal,
                    "cardinality violation: received no request message for a call that takes one"))
                : Truncated();
        }

        Announce(read.Buffer);
        KeepForMore(read);
        return false;
    }

    private ReadOnlySequence<byte> Take(in MessageFrame frame)
    {
        _end = frame.Payload.End;
        _isHeld = true;
        _counted += _share!.EndUpload();
        Count(frame.Payload.Length);
        Message = frame.Payload;
        if (frame.IsCompressed)
        {
            Message = new ReadOnlySequence<byte>(Gzip.Decompress(frame.Payload, _limits.ReceiveMaxBytes));
            Count(Message.Length);
        }

        return Message;
    }

    // Reserves budget as soon as the length prefix has arrived, before the rest of the message is buffered.
    private void Announce(in ReadOnlySequence<byte> buffer)
    {
        if (MessageFrame.TryReadLength(buffer, _limits, out uint length) && length > MemoryBudget.SmallBytes
            && !_share!.TryReceive(buffer.Length - MessageFrame.PrefixBytes, length))
        {
            throw new RpcException(_budget!.Refusal);
        }
    }

    // Does nothing if the bytes were already reserved when the prefix arrived.
    private void Count(long bytes)
    {
        long more = bytes - _counted;
        if (bytes <= MemoryBudget.SmallBytes || more <= 0)
            return;
        if (!_share!.TryHold(more))
            throw new RpcException(_budget!.Refusal);
        _counted = bytes;
    }
}
