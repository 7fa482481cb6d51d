using System.Buffers;
using System.Diagnostics;
using Grpc.Core;
using Kv.Grpc;
using Kv.Memory;
using Kv.Server.Audit;
using Kv.Server.Consensus;
using Kv.Server.Membership;
using Kv.Server.Observers;
using Kv.Server.Tokens;
using Kv.Server.Tracing;
using Kv.Store;

namespace Kv.Server.Calls;

/// <summary>Handles Range, RangeStream and read-only transactions. A response refers to the store's rows, so even a
/// huge one needs little memory. If there is no room for that, the read waits and then runs again. A small response
/// that needs no waiting is written on the thread that read the request.
/// <para>The steps follow etcd's order: validate the request, wait for the read index, then authenticate and authorize.
/// Auth comes last because this member may not yet have applied a user or permission added through another member.
/// </para></summary>
internal sealed class KvReadHandler(
    MvccStore store,
    LinearizableReads reads,
    Authorizer authorizer,
    ResponseHeaders headers,
    LearnerRule learner,
    ReadObserver observer,
    int messageBytes)
{
    // How long a read that lacks memory waits for pending rows to reach the database file, where they need no memory.
    // The next commit may come later than this, and the read then reserves the memory instead.
    private static readonly TimeSpan CommitPause = TimeSpan.FromMilliseconds(200);

    private static readonly Marshaller<byte[]> Raw = Marshallers.Create(static bytes => bytes, static bytes => bytes);

    private static readonly Method<byte[], byte[]> RangeStreamMethod =
        new(MethodType.ServerStreaming, "etcdserverpb.KV", "RangeStream", Raw, Raw);

    public ValueTask<Status> RangeAsync(ReadOnlySequence<byte> request, GrpcCall call, MessageWriter reply)
    {
        if (!request.IsSingleSegment)
            request = new ReadOnlySequence<byte>(request.ToArray());
        ReadOnlySpan<byte> body = request.FirstSpan;
        if (call.WaitedFor is ReadRound round)
            return AnswerAfter(round, body, call, reply);
        if (call.KeepsMessages)
            call.Request = new KvRequest(RequestOpKind.Range, body.ToArray());
        KvError error = RequestChecks.Range(body);
        if (error != KvError.None)
            return new ValueTask<Status>(GrpcErrors.ToStatus(error));

        RangeRequestView.TryRead(body, out RangeRequestView range);
        if (!range.IsSerializable && !reads.IsConfirmed)
            return ConfirmAndAnswerAsync(request, call, reply);
        return Answer(body, range, call, reply);
    }

    /// <summary>Serves a read-only transaction without going through the Raft log.</summary>
    public async ValueTask<Status> TxnAsync(ReadOnlyMemory<byte> request, GrpcCall call, MessageWriter reply)
    {
        (call.Request as KvRequest)?.IsReadOnly = true;
        bool isSerializable = RequestChecks.IsSerializable(request.Span);
        using Activity? span = ReadTracing.Begin(ReadTracing.Txn, isSerializable);
        if (call.IsOnReader)
            await Task.Yield(); // the rows may be on the disk
        if (!isSerializable)
            await reads.ConfirmAsync();
        bool isLong = RequestCost.OfTxn(store, request.Span, RequestCost.QuickKeysMax).IsLong;
        return await AnswerAsync(isLong, () => ReadTxn(request.Span, call, reply, span), call);
    }

    /// <summary>Waits until this member has applied everything that was committed before the call.</summary>
    public async ValueTask ConfirmAsync() => await reads.ConfirmAsync();

    public ServerServiceDefinition BindRangeStream() => ServerServiceDefinition.CreateBuilder()
        .AddMethod(RangeStreamMethod, (byte[] request, IServerStreamWriter<byte[]> _, ServerCallContext context) =>
            StreamAsync(request, context))
        .Build();

    private ValueTask<Status> ConfirmAndAnswerAsync(
        ReadOnlySequence<byte> request, GrpcCall call, MessageWriter reply)
    {
        if (learner.IsLearner)
            return new ValueTask<Status>(GrpcErrors.ToStatus(KvError.NotSupportedForLearner, call));
        ReadRound round = reads.Join();
        return call.Span is null && round.Calls.TryAdd(call)
            ? new ValueTask<Status>(WaitingCalls.Waits)
            : WaitAndAnswerAsync(round, request.ToArray(), call, reply);
    }

    // The second run of a call that was parked on a read round; see WaitingCalls. The request is already validated.
    // There is no span, because traced calls await the round instead of being parked.
    private ValueTask<Status> AnswerAfter(
        ReadRound round, ReadOnlySpan<byte> request, GrpcCall call, MessageWriter reply)
    {
        KvError error = LinearizableReads.ErrorOf(round.Outcome);
        if (error != KvError.None)
            return new ValueTask<Status>(GrpcErrors.ToStatus(error));
        RangeRequestView.TryRead(request, out RangeRequestView range);
        return Answer(request, range, call, reply);
    }

    private ValueTask<Status> Answer(
        ReadOnlySpan<byte> request, in RangeRequestView range, GrpcCall call, MessageWriter reply)
    {
        RequestCost cost = range.Range.IsSingle ? default : RequestCost.OfRange(store, range, RequestCost.QuickKeysMax);

        // While memory is plentiful, a quick read reserves afterwards. Most are copied at once, and need nothing.
        if (range.Range.IsSingle || (!cost.IsLong && call.Account.MayBuffer))
        {
            using Activity? span = ReadTracing.Begin(ReadTracing.Range, range.IsSerializable);
            if (ReadRange(request, cost: default, call, reply, span) is { LackingBytes: 0 } attempt)
                return attempt.SendAsync(call);
        }

        return WaitAndAnswerAsync(round: null, request.ToArray(), call, reply, cost.IsLong);
    }

    private async ValueTask<Status> WaitAndAnswerAsync(
        ReadRound? round, byte[] request, GrpcCall call, MessageWriter reply, bool? isLong = null)
    {
        using Activity? span = ReadTracing.Begin(ReadTracing.Range, IsSerializable(request));
        if (round is not null)
            await LinearizableReads.WaitAsync(round);
        return await AnswerAsync(
            isLong ?? CostOf(request, RequestCost.QuickKeysMax).IsLong,
            () => ReadRange(request, CostOf(request, RequestCost.AllKeys), call, reply, span),
            call);
    }

    private static async ValueTask<Status> AnswerAsync(bool isLong, Func<ReadAttempt> read, GrpcCall call)
    {
        bool hasPaused = false;
        for (long bytes = 0; !call.IsAbandoned;)
        {
            // Reads that have waited for memory resume together, and would fill the thread pool's queue.
            ReadAttempt attempt =
                isLong || bytes > 0 ? await LongReadLane.Shared.RunAsync(read, call.Account, default) : read();
            if (attempt.LackingBytes == 0)
                return await attempt.SendAsync(call);

            // Rows need no memory once they are in the file. Newer ones may have taken their place by then.
            if (attempt.HadPendingRows && !hasPaused)
            {
                hasPaused = true;
                await Task.Delay(CommitPause);
                continue;
            }

            bytes = Math.Max(bytes, attempt.LackingBytes + (bytes / 2));
            if (!await call.TryReserveAsync(bytes) && !call.IsAbandoned)
                return GrpcErrors.ToStatus(KvError.Overloaded);
        }

        return Status.DefaultCancelled;
    }

    private RequestCost CostOf(byte[] request, long keysMax)
    {
        RangeRequestView.TryRead(request, out RangeRequestView range);
        return RequestCost.OfRange(store, range, keysMax);
    }

    private ReadAttempt ReadRange(
        ReadOnlySpan<byte> request, in RequestCost cost, GrpcCall call, MessageWriter reply, Activity? span)
    {
        if (call.IsAbandoned)
            return ReadAttempt.Abandoned;
        KvError error = CheckRange(call, request, out Caller caller);
        if (error != KvError.None)
        {
            ReadTracing.End(span, error);
            return new ReadAttempt(error);
        }

        if (cost.ReadBytes > 0 && !call.Memory.TryRaise(cost.ReadBytes))
            return new ReadAttempt(error, LackingBytes: cost.ReadBytes);
        RangeReply answer = store.Range(request, headers.ForReply());
        long bytes = answer.EncodedBytes;
        var attempt = ReadAttempt.Of(answer, Recheck(caller, answer.Error), call, reply);
        if (attempt.LackingBytes != 0)
            return attempt;
        try
        {
            ReadTracing.End(span, attempt.Error, bytes);
            observer.OnRange(call, attempt.Error, bytes);
            return attempt;
        }
        catch
        {
            attempt.Unsent?.Dispose();
            throw;
        }
    }

    private ReadAttempt ReadTxn(ReadOnlySpan<byte> request, GrpcCall call, MessageWriter reply, Activity? span)
    {
        if (call.IsAbandoned)
            return ReadAttempt.Abandoned;
        call.CancellationToken.ThrowIfCancellationRequested();
        var answer = new ResponseBuffer();
        KvError error = authorizer.Identify(call, out Caller caller);
        if (error == KvError.None)
            error = authorizer.CheckTxn(caller, request);
        RequestCost cost = error == KvError.None ? RequestCost.OfTxn(store, request, RequestCost.AllKeys) : default;
        if (cost.IsTooLargeFor(store))
            error = KvError.AnswerTooLarge;
        else if (!call.Memory.TryRaise(cost.ReadBytes))
            return new ReadAttempt(error, LackingBytes: cost.ReadBytes);
        try
        {
            int ranges = 0;
            if (error == KvError.None)
                error = store.ReadTxn(request, headers.ForReply(), answer, out ranges);

            // An empty transaction succeeds even for an anonymous caller.
            error = error == KvError.None && caller.IsAnonymous
                ? authorizer.CheckTxn(caller, request)
                : Recheck(caller, error);
            var attempt = ReadAttempt.Of(answer, error, call, reply);
            if (attempt.LackingBytes == 0)
            {
                ReadTracing.End(span, error);
                observer.OnTxn(call, error, ranges);
            }

            return attempt;
        }
        catch
        {
            answer.Dispose(); // its rows pin pages of the database
            throw;
        }
    }

    private async Task StreamAsync(byte[] request, ServerCallContext context)
    {
        var call = (GrpcCall)context;
        call.Request = call.KeepsMessages ? new KvRequest(RequestOpKind.Range, request) : null;
        GrpcErrors.ThrowIfRefused(RequestChecks.RangeStream(request));
        bool isSerializable = IsSerializable(request);
        using Activity? span = ReadTracing.Begin(ReadTracing.RangeStream, isSerializable);
        if (!isSerializable)
            await reads.ConfirmAsync();
        CallLogin login = authorizer.LoginOf(context);
        GrpcErrors.ThrowIfRefused(CheckRange(context, request, out _));

        observer.OnRangeStream();
        RangeStream stream = store.OpenStream(request, messageBytes);
        long sortBytes = IsSorted(request)
            ? await LongReadLane.Shared.RunAsync(() => CostOf(request, RequestCost.AllKeys).SortBytes, call)
            : 0;
        bool isLong = CostOf(request, RequestCost.QuickKeysMax).IsLong;
        while (!stream.IsDone)
        {
            // A sorted stream keeps its order, so it must not give up its reservation to wait for a larger one.
            if (stream.HeldBytes == 0)
                await call.ReserveAsync(sortBytes + stream.NextBytes + StoreResponses.TurnBytes);
            using (RangeReply part = isLong ? await LongReadLane.Shared.RunAsync(Next, call) : Next())
            {
                GrpcErrors.ThrowIfRefused(part.Error);
                GrpcErrors.ThrowIfRefused(CheckRange(login, request));
                call.CancellationToken.ThrowIfCancellationRequested();

                // A part of the usual size is copied if there is room, so that a slow client pins no pages.
                MessageWriter message = call.BeginMessage(part.EncodedBytes);
                bool isCopied = message.MayCopy(part.EncodedBytes, 2L * messageBytes);
                call.Memory.Settle(stream.HeldBytes + (isCopied ? 0 : part.Shrink()));
                if (isCopied)
                    part.WriteTo(message, part.EncodedBytes);
                else
                    await call.WriteAsync(part, part.EncodedBytes, isPinning: true);
            }

            await call.SendAsync();
        }

        RangeReply Next() => stream.Next(headers.ForReply());
    }

    private static bool IsSorted(byte[] request) =>
        RangeRequestView.TryRead(request, out RangeRequestView range) && range.IsSorted;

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

    private KvError CheckRange(CallLogin login, ReadOnlySpan<byte> request)
    {
        RangeRequestView.TryRead(request, out RangeRequestView range);
        return authorizer.CheckRead(login, range.Key, range.RangeEnd);
    }

    // Permissions may have changed during the read.
    private KvError Recheck(Caller caller, KvError error) =>
        error == KvError.None ? authorizer.CheckUnchanged(caller) : error;
}
