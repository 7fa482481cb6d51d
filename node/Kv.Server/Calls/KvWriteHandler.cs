using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Grpc.Core;
using Kv.Grpc;
using Kv.Replication;
using Kv.Server.Audit;
using Kv.Server.Consensus;
using Kv.Server.Metrics;
using Kv.Server.Observers;
using Kv.Server.Tokens;
using Kv.Server.Tracing;
using Kv.Store;

namespace Kv.Server.Calls;

/// <summary>Handles Put, DeleteRange and Txn on raw bytes. The request is copied once, from the connection into its log
/// entry. The response refers to the store's rows until the connection copies them. The entry is a call's only
/// allocation. As in etcd, validation errors are reported before authentication errors. Each public method usually runs
/// twice per call: first to propose the write and park the call, then to answer it; see <see cref="WaitingCalls"/>.
/// </summary>
internal sealed class KvWriteHandler(
    Proposer proposer,
    Authorizer authorizer,
    Quota quota,
    WriteAdmission admission,
    KvReadHandler reads,
    TxnRevisionCheck revisions,
    int txnOpsMax,
    ProposalObserver observer)
{
    private readonly OutcomeHistogram _puts = observer.TimesOf(LoggedRequest.PutField);
    private readonly OutcomeHistogram _deletes = observer.TimesOf(LoggedRequest.DeleteRangeField);
    private readonly OutcomeHistogram _txns = observer.TimesOf(LoggedRequest.TxnField);

    public ValueTask<Status> PutAsync(ReadOnlySequence<byte> request, GrpcCall call, MessageWriter reply) =>
        WriteAsync(RequestOpKind.Put, request, call, reply);

    public ValueTask<Status> DeleteRangeAsync(ReadOnlySequence<byte> request, GrpcCall call, MessageWriter reply) =>
        WriteAsync(RequestOpKind.DeleteRange, request, call, reply);

    public ValueTask<Status> TxnAsync(ReadOnlySequence<byte> request, GrpcCall call, MessageWriter reply) =>
        WriteAsync(RequestOpKind.Txn, request, call, reply);

    private static int FieldOf(RequestOpKind kind) => kind switch
    {
        RequestOpKind.Put => LoggedRequest.PutField,
        RequestOpKind.Txn => LoggedRequest.TxnField,
        _ => LoggedRequest.DeleteRangeField,
    };

    private static ReadOnlyMemory<byte> BodyOf(byte[] entry) => entry.AsMemory(LoggedRequest.BodyRangeOf(entry));

    private static long CostOf(byte[] entry) =>
        LoggedRequest.TryParse(entry, out LoggedRequest request) ? QuotaCost.Of(request) : 0;

    private static bool NeedsRevisionCheck(RequestOpKind kind, ReadOnlySpan<byte> body) =>
        kind == RequestOpKind.Txn && TxnRevisionCheck.IsNeeded(body);

    private ValueTask<Status> WriteAsync(
        RequestOpKind kind, in ReadOnlySequence<byte> request, GrpcCall call, MessageWriter reply)
    {
        if (call.WaitedFor is Proposal done)
            return AnswerAsync(done, done.Error, TimesOf(kind), call, reply);
        KvError unknown = authorizer.Identify(call, out Caller caller);
        byte[] entry = Encode(kind, request, caller);
        ReadOnlyMemory<byte> body = BodyOf(entry);
        if (call.KeepsMessages)
            call.Request = new KvRequest(kind, body);
        KvError error = Validate(kind, body);
        if (error != KvError.None)
            return RefuseAsync(error);
        if (kind == RequestOpKind.Txn && RequestChecks.IsReadOnly(body.Span))
            return reads.TxnAsync(body, call, reply); // identifies the caller again, after the read index
        if (unknown != KvError.None)
            return RefuseAsync(unknown);
        if (EmptyRangeEnds.AreIn(kind, body.Span))
        {
            if (EmptyRangeEnds.Remove(kind, body.Span) is not { } plain)
                return RefuseAsync(KvError.Malformed);
            entry = Encode(kind, new ReadOnlySequence<byte>(plain), caller);
            body = BodyOf(entry);
        }

        // Permissions come first: a quota's refusal tells whether a key exists, and admission reserves memory.
        if (authorizer.CheckWrite(caller, FieldOf(kind), body.Span) != KvError.None)
            return CatchUpAndWriteAsync(kind, body, call, reply);
        if (NeedsRevisionCheck(kind, body.Span))
            return CatchUpAndWriteAsync(kind, body, call, reply);
        error = CheckQuota(kind, body.Span);
        if (error != KvError.None)
            return RefuseAsync(error);
        if (!admission.TryAdmit(body.Span, kind, call))
            return AdmitLargeAsync(kind, entry, call, reply);
        return quota.HasAmpleRoom(entry.Length)
            ? ProposeAsync(entry, TimesOf(kind), call, reply)
            : AwaitRoomAndProposeAsync(kind, entry, call, reply);
    }

    // This member may not have applied a recent grant, or the end of an alarm. After a grant, the entry needs the new
    // auth revision. The member may also lack the revision that a transaction reads, or a compaction of that revision.
    private async ValueTask<Status> CatchUpAndWriteAsync(
        RequestOpKind kind, ReadOnlyMemory<byte> body, GrpcCall call, MessageWriter reply)
    {
        await reads.ConfirmAsync();
        KvError error = authorizer.Identify(call, out Caller caller);
        if (error == KvError.None)
            error = authorizer.CheckWrite(caller, FieldOf(kind), body.Span);
        if (error == KvError.None)
            error = CheckQuota(kind, body.Span);
        if (error == KvError.None && NeedsRevisionCheck(kind, body.Span) && revisions.MayFail(body.Span))
            error = await LongReadLane.Shared.RunAsync(() => revisions.Check(body.Span), call);
        if (error != KvError.None)
            return await RefuseAsync(error);
        return await AdmitLargeAsync(kind, Encode(kind, new ReadOnlySequence<byte>(body), caller), call, reply);
    }

    private async ValueTask<Status> AdmitLargeAsync(
        RequestOpKind kind, byte[] entry, GrpcCall call, MessageWriter reply)
    {
        KvError error = await admission.AdmitAsync(BodyOf(entry), kind, call);
        return error == KvError.None
            ? await AwaitRoomAndProposeAsync(kind, entry, call, reply)
            : GrpcErrors.ToStatus(error);
    }

    private async ValueTask<Status> AwaitRoomAndProposeAsync(
        RequestOpKind kind, byte[] entry, GrpcCall call, MessageWriter reply)
    {
        KvError error = await quota.AwaitRoomAsync(CostOf(entry));
        return error == KvError.None
            ? await ProposeAsync(entry, TimesOf(kind), call, reply, mayPark: false)
            : await RefuseAsync(error);
    }

    private byte[] Encode(RequestOpKind kind, in ReadOnlySequence<byte> request, Caller caller) =>
        LoggedRequest.Encode(FieldOf(kind), request, proposer.NextId(), caller.UserName, caller.AuthRevision);

    private KvError Validate(RequestOpKind kind, ReadOnlyMemory<byte> body) => kind switch
    {
        RequestOpKind.Put => RequestChecks.Put(body.Span),
        RequestOpKind.Txn => RequestChecks.Txn(body, txnOpsMax),
        _ => RequestChecks.DeleteRange(body.Span),
    };

    private KvError CheckQuota(RequestOpKind kind, ReadOnlySpan<byte> body) => kind switch
    {
        RequestOpKind.Put => quota.CheckPut(body),
        RequestOpKind.Txn => quota.CheckTxn(body),
        _ => KvError.None,
    };

    private OutcomeHistogram TimesOf(RequestOpKind kind) => kind switch
    {
        RequestOpKind.Put => _puts,
        RequestOpKind.Txn => _txns,
        _ => _deletes,
    };

    [SuppressMessage("Reliability", "CA2012:Use ValueTasks correctly",
        Justification = "The awaiter only signals completion. The resumed handler reads the result from the proposal.")]
    private ValueTask<Status> ProposeAsync(
        byte[] entry, OutcomeHistogram times, GrpcCall call, MessageWriter reply, bool mayPark = true)
    {
        Proposal proposal = proposer.Rent();
        RequestTrace? trace = call.Span is null ? null : RequestTrace.Of(call.Span);
        observer.OnProposing();
        ValueTask<KvError> outcome = proposer.Propose(proposal, entry, trace);
        if (!mayPark || trace is not null || outcome.IsCompleted || call.TryPark(proposal) is not { } resume)
            return AwaitAsync(outcome, proposal, entry, trace, times, call, reply);
        proposal.HasShortContinuation = true;
        outcome.GetAwaiter().UnsafeOnCompleted(resume);
        return new ValueTask<Status>(WaitingCalls.Waits);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<Status> AwaitAsync(
        ValueTask<KvError> outcome,
        Proposal proposal,
        byte[] entry,
        RequestTrace? trace,
        OutcomeHistogram times,
        GrpcCall call,
        MessageWriter reply)
    {
        KvError error = await outcome;
        trace?.End(entry, proposal.AppliedAt, error);
        return await AnswerAsync(proposal, error, times, call, reply);
    }

    private ValueTask<Status> AnswerAsync(
        Proposal proposal, KvError error, OutcomeHistogram times, GrpcCall call, MessageWriter reply)
    {
        call.DoneAt = proposal.AppliedAt;
        observer.OnEnded(times, call.BegunAt, proposal.AppliedAt, error);
        if (call.Request is KvRequest noted && error is KvError.None or KvError.AnswerTooLarge)
            (noted.Revision, noted.TxnPath) = (proposal.Reply.Revision, proposal.Reply.TxnPath);
        try
        {
            if (error != KvError.None || StoreResponses.TryCopy(proposal.Reply.Writer, reply))
                return new ValueTask<Status>(GrpcErrors.ToStatus(error));

            // The write has been applied, so its response is sent even if it needs more than was reserved.
            return StoreResponses.SendAsync(proposal.Reply.Writer.Detach(), call, isReserved: false);
        }
        finally
        {
            proposer.Return(proposal);
        }
    }

    private async ValueTask<Status> RefuseAsync(KvError error)
    {
        if (error == KvError.NoSpace)
            await quota.RaiseAsync();
        return GrpcErrors.ToStatus(error);
    }
}
