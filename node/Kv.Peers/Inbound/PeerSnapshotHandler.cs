using System.Buffers;
using System.IO.Pipelines;
using Kv.Grpc;
using Kv.Peers.Outbound;
using Kv.Peers.Wire;
using Kv.Primitives;
using Kv.Raft;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Kv.Peers.Inbound;

/// <summary>Handles <c>POST /raft/snapshot</c>. The body is a Raft message followed by the page file, which is streamed
/// to disk.</summary>
internal sealed class PeerSnapshotHandler(
    IPeerMember member, PeerTransport transport, ISnapshotSink sink, Handshake handshake, ILogger log)
{
    private readonly ConcurrencyLimit _slots = new(transport.Options.IncomingSnapshotsMax);
    private readonly TimeProvider _time = transport.Options.Time;

    /// <summary>Returns null if the request has already been answered or aborted.</summary>
    public async ValueTask<PlainResponse?> AnswerAsync(PlainHttpCall call)
    {
        if (!HttpMethods.IsPost(call.Method))
            return PeerHttpHandler.OnlyPost();
        if (handshake.TryPass(call, out PlainResponse? answer))
        {
            handshake.RegisterSender(call);
            using var reader = new IdleTimeoutReader(call, transport.Options.ReadTimeout, _time);
            answer = await ReceiveAsync(reader);
        }

        return answer?.With(PeerHeaders.ClusterId, PeerHeaders.ToText(member.ClusterId));
    }

    private async ValueTask<PlainResponse> ReceiveAsync(IdleTimeoutReader reader)
    {
        (Message? message, string fault) = await ReadMessageAsync(reader);
        if (message is null)
            return Refuse(StatusCodes.Status400BadRequest, $"failed to decode raft message ({fault})");
        if (message.Type != MessageType.Snapshot)
            return Refuse(StatusCodes.Status400BadRequest, "wrong raft message type");
        if (message.Snapshot is not { } snapshot)
        {
            return Refuse(StatusCodes.Status400BadRequest,
                "failed to decode raft message (the message has no snapshot)");
        }

        // Check the message first, to avoid writing a snapshot to disk only to reject it.
        Admission admission = transport.Intake.Judge(message);
        if (admission != Admission.Admitted)
        {
            string whose = admission == Admission.FromRemoved ? "from removed" : "to mismatch";
            return Refuse(
                StatusCodes.Status500InternalServerError,
                $"failed to process raft message (cannot process message {whose} member)");
        }

        if (!_slots.TryTake())
            return RefuseToSave("too many snapshot transfers are in progress");
        try
        {
            return await SaveAsync(reader, message, snapshot.Id.Index);
        }
        finally
        {
            _slots.Return();
        }
    }

    private async ValueTask<PlainResponse> SaveAsync(IdleTimeoutReader reader, Message message, ulong index)
    {
        long begin = _time.GetTimestamp();
        bool isSaved = false;
        Message? admitted = null;
        transport.Options.Observer.OnSnapshotReceiveBegan(message.From);
        PeerLog.ReceivingSnapshot(log, member.Id, message.From, index);
        try
        {
            await using IIncomingSnapshot file = sink.Begin(index);
            long bytes = await CopyAsync(reader, file);
            await file.KeepAsync(path => admitted = member.AdmitSnapshot(message, path));
            isSaved = true;
            PeerLog.ReceivedSnapshot(log, member.Id, message.From, index, bytes, _time.GetElapsedTime(begin));
        }
        catch (IOException fault) when (fault is not BadHttpRequestException)
        {
            PeerLog.FailedToReceiveSnapshot(log, member.Id, message.From, index, fault.Message);
            return RefuseToSave(fault.Message);
        }
        finally
        {
            transport.Options.Observer.OnSnapshotReceiveEnded(message.From, isSaved, _time.GetElapsedTime(begin));
        }

        if (admitted is null)
            transport.Options.Observer.OnReceiveFailed(message.From);
        else
            transport.Intake.Deliver(admitted);
        return PeerHttpHandler.NoContent();
    }

    private static async ValueTask<long> CopyAsync(IdleTimeoutReader reader, IIncomingSnapshot file)
    {
        long bytes = 0;
        while (true)
        {
            ReadResult read = await reader.ReadAsync();
            await file.WriteAsync(read.Buffer);
            bytes += read.Buffer.Length;
            reader.Advance(read.Buffer.End);
            if (read.IsCompleted)
                return bytes;
        }
    }

    /// <summary>Reads the Raft message at the start of the body. On failure, returns Go's error text.</summary>
    private static async ValueTask<(Message? Message, string Fault)> ReadMessageAsync(IdleTimeoutReader reader)
    {
        while (true)
        {
            ReadResult read = await reader.ReadAsync();
            FrameOutcome outcome = TryTake(
                read.Buffer, out SequencePosition end, out Message? message, out string fault);
            if (outcome == FrameOutcome.Taken)
                reader.Advance(end);
            else
                reader.Advance(read.Buffer.Start, read.Buffer.End);
            if (outcome != FrameOutcome.Incomplete)
                return (message, fault);
            if (read.IsCompleted)
                return (null, read.Buffer.Length is 0 or sizeof(ulong) ? "EOF" : "unexpected EOF");
        }
    }

    private static FrameOutcome TryTake(
        in ReadOnlySequence<byte> body, out SequencePosition end, out Message? message, out string fault)
    {
        message = null;
        fault = "";
        var reader = new SequenceReader<byte>(body);
        bool hasLength = reader.TryReadBigEndian(out long length);
        end = reader.Position;
        if (!hasLength)
            return FrameOutcome.Incomplete;
        if (length is < 0 or > WireLimits.FrameBytesMax)
        {
            fault = "rafthttp: error limit exceeded";
            return FrameOutcome.Malformed;
        }

        if (!reader.TryReadExact((int)length, out ReadOnlySequence<byte> frame))
            return FrameOutcome.Incomplete;
        end = reader.Position;
        message = RaftMessageDecoder.TryDecode(frame);
        fault = "proto: cannot parse invalid wire-format data";
        return message is null ? FrameOutcome.Malformed : FrameOutcome.Taken;
    }

    private static PlainResponse RefuseToSave(string fault) =>
        Refuse(StatusCodes.Status500InternalServerError, $"failed to save KV snapshot ({fault})");

    private static PlainResponse Refuse(int status, string text) => PlainResponse.Refuse(status, text);
}
