using System.Buffers;
using System.Diagnostics;
using Grpc.Core;
using Kv.Grpc;
using Kv.Server.Consensus;
using Kv.Server.Membership;
using Kv.Server.Observers;
using Kv.Server.Tokens;
using Kv.Server.Tracing;
using Kv.Store;

namespace Kv.Server.Calls;

/// <summary>Handles Range, RangeStream and read-only transactions. Responses are copied from the store's pages to the
/// connection in chunks, as fast as the client reads, so even a huge response needs little memory. A small response
/// that needs no waiting is written on the thread that read the request.
/// <para>The steps follow etcd's order: validate the request, wait for the read index, then authenticate and authorize.
/// Auth comes last because this member may not yet have applied a user or permission added through another member.
/// </para></summary>
internal sealed class KvReadHandler(
    MvccStore store,
    LinearizableReads reads,
    Authorizer authorizer,
    AuthStore auth,
    ResponseHeaders headers,
    LearnerRule learner,
    ReadObserver observer,
    int messageBytes)
{
    // Responses up to this size are written in one piece. A connection's pipe buffers about this much anyway.
    private const int WholeBytesMax = 64 * 1024;
    private const int PieceBytes = 32 * 1024;
    private const int LargePieceBytes = 128 * 1024;

    private static readonly Marshaller<byte[]> Raw = Marshallers.Create(static bytes => bytes, static bytes => bytes);

    private static readonly Method<byte[], byte[]> RangeStreamMethod =
        new(MethodType.ServerStreaming, "etcdserverpb.KV", "RangeStream", Raw, Raw);

    /// <summary>Limits the memory of transactions' responses while they are built. Null means no limit.</summary>
    public IResponseBudget? Responses { get; init; }

    public ValueTask<Status> RangeAsync(ReadOnlySequence<byte> request, GrpcCall call, MessageWriter reply)
    {
        if (!request.IsSingleSegment)
            request = new ReadOnlySequence<byte>(request.ToArray());
        ReadOnlySpan<byte> body = request.FirstSpan;
        if (call.WaitedFor is ReadRound round)
            return AnswerAfter(round, body, call, reply);
        KvError error = RequestChecks.Range(body);
        if (error != KvError.None)
            return new ValueTask<Status>(GrpcErrors.ToStatus(error));

        RangeRequestView.TryRead(body, out RangeRequestView range);
        if (!range.IsSerializable && !reads.IsConfirmed)
            return ConfirmAndAnswerAsync(request, call, reply);
        if (ReadCost.IsLong(store, range.Range))
            return WaitAndAnswerAsync(round: null, request.ToArray(), call, reply);

        using Activity? span = ReadTracing.Begin(ReadTracing.Range, range.IsSerializable);
        return Answer(body, call, reply, span);
    }

    /// <summary>Serves a read-only transaction without going through the Raft log.</summary>
    public async ValueTask<Status> TxnAsync(ReadOnlyMemory<byte> request, GrpcCall call, MessageWriter reply)
    {
        bool isSerializable = RequestChecks.IsSerializable(request.Span);
        using Activity? span = ReadTracing.Begin(ReadTracing.Txn, isSerializable);
        if (!isSerializable)
            await reads.ConfirmAsync();
        if (!ReadCost.IsLongTxn(store, request.Span))
            return await AnswerTxn(request.Span, call, reply, span);
        return await await LongReadLane.Shared.RunAsync(
            () => AnswerTxn(request.Span, call, reply, span).AsTask(), call.CancellationToken);
    }

    /// <summary>Waits until this member has applied everything that was committed before the call.</summary>
    public async ValueTask ConfirmAsync() => await reads.ConfirmAsync();

    public ServerServiceDefinition BindRangeStream() => ServerServiceDefinition.CreateBuilder()
        .AddMethod(RangeStreamMethod, (byte[] request, IServerStreamWriter<byte[]> _, ServerCallContext context) =>
            StreamAsync(request, context))
        .Build();

    private ValueTask<Status> AnswerTxn(ReadOnlySpan<byte> request, GrpcCall call, MessageWriter reply, Activity? span)
    {
        call.CancellationToken.ThrowIfCancellationRequested();
        if (call.IsAbandoned)
            return new ValueTask<Status>(Status.DefaultCancelled);
        var built = new ResponseBuffer(Responses);
        try
        {
            KvError error = authorizer.Identify(call, out Caller caller);
            if (error == KvError.None)
                error = authorizer.CheckTxn(caller, request);
            int ranges = 0;
            if (error == KvError.None)
                error = store.ReadTxn(request, headers.ForReply(), built, out ranges);

            // An empty transaction succeeds even for an anonymous caller.
            error = error == KvError.None && caller.IsAnonymous
                ? authorizer.CheckTxn(caller, request)
                : Recheck(caller, error);
            ReadTracing.End(span, error);
            observer.OnTxn(call, error, ranges);
            return error == KvError.None
                ? BuiltResponse.SendAsync(built, call, reply)
                : new ValueTask<Status>(GrpcErrors.ToStatus(error));
        }
        finally
        {
            built.Clear();
        }
    }

    private ValueTask<Status> ConfirmAndAnswerAsync(
        ReadOnlySequence<byte> request, GrpcCall call, MessageWriter reply)
    {
        if (learner.IsLearner)
            return new ValueTask<Status>(GrpcErrors.ToStatus(KvError.NotSupportedForLearner));
        ReadRound round = reads.Join();
        return call.Span is null && round.Calls.TryAdd(call)
            ? new ValueTask<Status>(WaitingCalls.Waits)
            : WaitAndAnswerAsync(round, request.ToArray(), call, reply);
    }

    // Resumes a call that was parked on a read round. The request is already validated. There is no span, because
    // traced calls await the round instead of being parked.
    private ValueTask<Status> AnswerAfter(
        ReadRound round, ReadOnlySpan<byte> request, GrpcCall call, MessageWriter reply)
    {
        KvError error = LinearizableReads.ErrorOf(round.Outcome);
        if (error != KvError.None)
            return new ValueTask<Status>(GrpcErrors.ToStatus(error));
        if (call.IsAbandoned)
            return new ValueTask<Status>(Status.DefaultCancelled);
        return IsLong(request)
            ? WaitAndAnswerAsync(round: null, request.ToArray(), call, reply)
            : Answer(request, call, reply, span: null);
    }

    private async ValueTask<Status> WaitAndAnswerAsync(
        ReadRound? round, byte[] request, GrpcCall call, MessageWriter reply)
    {
        using Activity? span = ReadTracing.Begin(ReadTracing.Range, IsSerializable(request));
        if (round is not null)
            await LinearizableReads.WaitAsync(round);
        if (!IsLong(request))
            return await Answer(request, call, reply, span);
        return await await LongReadLane.Shared.RunAsync(
            () => Answer(request, call, reply, span).AsTask(), call.CancellationToken);
    }

    private bool IsLong(ReadOnlySpan<byte> request) =>
        RangeRequestView.TryRead(request, out RangeRequestView range) && ReadCost.IsLong(store, range.Range);

    private ValueTask<Status> Answer(ReadOnlySpan<byte> request, GrpcCall call, MessageWriter reply, Activity? span)
    {
        KvError error = CheckRange(call, request, out Caller caller);
        if (error != KvError.None)
        {
            ReadTracing.End(span, error);
            return new ValueTask<Status>(GrpcErrors.ToStatus(error));
        }

        RangeReply answer = store.Range(request, headers.ForReply());
        error = Recheck(caller, answer.Error);
        bool isWhole = answer.EncodedBytes <= WholeBytesMax;
        if (error == KvError.None && !isWhole && !call.TryHold(answer.HeldBytes + InFlightBytes(answer)))
            error = KvError.Overloaded;
        if (error == KvError.None && isWhole)
            answer.WriteTo(reply);
        ReadTracing.End(span, error, answer.EncodedBytes);
        observer.OnRange(call, error, answer.EncodedBytes);
        if (error == KvError.None && !isWhole)
            return StreamWholeAsync(answer, reply);
        answer.Dispose();
        return new ValueTask<Status>(GrpcErrors.ToStatus(error));
    }

    // Larger pieces need fewer thread switches, but a slow client holds more memory.
    private static int PieceBytesOf(RangeReply answer) =>
        answer.EncodedBytes >= 4 * LargePieceBytes ? LargePieceBytes : PieceBytes;

    // The most bytes of a chunked response that are in flight at once.
    private static int InFlightBytes(RangeReply answer) => WholeBytesMax + (2 * PieceBytesOf(answer));

    private static async ValueTask<Status> StreamWholeAsync(RangeReply answer, MessageWriter reply)
    {
        using (answer)
        {
            reply.DeclareLength(answer.EncodedBytes);
            await WritePiecesAsync(answer, reply);
            return Status.DefaultSuccess;
        }
    }

    private static async ValueTask WritePiecesAsync(RangeReply answer, MessageWriter reply)
    {
        while (answer.CopyTo(reply.GetSpan(PieceBytesOf(answer))) is > 0 and var copied)
        {
            reply.Advance(copied);
            await reply.FlushAsync();
        }
    }

    private async Task StreamAsync(byte[] request, ServerCallContext context)
    {
        GrpcErrors.ThrowIfRefused(RequestChecks.RangeStream(request));
        bool isSerializable = IsSerializable(request);
        using Activity? span = ReadTracing.Begin(ReadTracing.RangeStream, isSerializable);
        if (!isSerializable)
            await reads.ConfirmAsync();
        GrpcErrors.ThrowIfRefused(CheckRange(context, request, out Caller caller));

        observer.OnRangeStream();
        var call = (GrpcCall)context;
        RangeStream stream = store.OpenStream(request, messageBytes);
        for (bool isFirst = true; !stream.IsDone; isFirst = false)
        {
            using (RangeReply part =
                await LongReadLane.Shared.RunAsync(() => stream.Next(headers.ForReply()), call.CancellationToken))
            {
                GrpcErrors.ThrowIfRefused(Recheck(caller, part.Error));
                if (isFirst && stream.HeldBytes > 0 && !call.TryHold(stream.HeldBytes))
                    throw GrpcErrors.ToException(KvError.Overloaded);
                call.CancellationToken.ThrowIfCancellationRequested();

                // A part of the usual size is copied, so that a slow client pins no pages.
                MessageWriter message = call.BeginMessage(part.EncodedBytes);
                if (part.EncodedBytes <= 2L * messageBytes)
                    part.WriteTo(message);
                else
                    await WritePiecesAsync(part, message);
            }

            await call.SendAsync();
        }
    }

    private static bool IsSerializable(byte[] request)
    {
        RangeRequestView.TryRead(request, out RangeRequestView range);
        return range.IsSerializable;
    }

    private KvError CheckRange(ServerCallContext call, ReadOnlySpan<byte> request, out Caller caller)
    {
        KvError error = authorizer.Identify(call, out caller);
        if (error != KvError.None || authorizer.IsAuthDisabled)
            return error;
        RangeRequestView.TryRead(request, out RangeRequestView range);
        return authorizer.CheckRead(caller, range.Key, range.RangeEnd);
    }

    // Permissions may have changed during the read. An anonymous caller gets here only if auth was enabled during the
    // read.
    private KvError Recheck(Caller caller, KvError error)
    {
        if (error != KvError.None || authorizer.IsAuthDisabled)
            return error;
        if (caller.IsAnonymous)
            return KvError.UserEmpty;
        return caller.AuthRevision == auth.Revision ? KvError.None : KvError.AuthOldRevision;
    }
}
