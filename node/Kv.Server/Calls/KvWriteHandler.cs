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
    StoreParts store,
    WriteAdmission admission,
    KvReadHandler reads,
    int txnOpsMax,
    ProposalObserver observer)
{
    private readonly OutcomeHistogram _puts = observer.TimesOf(LoggedRequest.PutField);
    private readonly OutcomeHistogram _deletes = observer.TimesOf(LoggedRequest.DeleteRangeField);
    private readonly OutcomeHistogram _txns = observer.TimesOf(LoggedRequest.TxnField);

    public ValueTask<Status> PutAsync(ReadOnlySequence<byte> request, GrpcCall call, MessageWriter reply)
    {
        if (call.WaitedFor is Proposal done)
            return AnswerAsync(done, done.Error, _puts, call, reply);
        KvError unknown = authorizer.Identify(call, out Caller caller);
        ulong id = proposer.NextId();
        byte[] entry = LoggedRequest.Encode(LoggedRequest.PutField, request, id, caller.UserName, caller.AuthRevision);
        ReadOnlySpan<byte> body = entry.AsSpan(LoggedRequest.BodyRangeOf(entry));
        Note(call, RequestOpKind.Put, entry);
        KvError error = RequestChecks.Put(body);
        if (error == KvError.None)
            error = unknown;
        if (error == KvError.None)
            error = HideFromStrangers(quota.CheckPut(body), entry);
        return error == KvError.None ? AdmitAsync(entry, _puts, call, reply) : RefuseAsync(error);
    }

    public ValueTask<Status> DeleteRangeAsync(ReadOnlySequence<byte> request, GrpcCall call, MessageWriter reply)
    {
        if (call.WaitedFor is Proposal done)
            return AnswerAsync(done, done.Error, _deletes, call, reply);
        KvError unknown = authorizer.Identify(call, out Caller caller);
        ulong id = proposer.NextId();
        byte[] entry = LoggedRequest.Encode(
            LoggedRequest.DeleteRangeField, request, id, caller.UserName, caller.AuthRevision);
        ReadOnlySpan<byte> body = entry.AsSpan(LoggedRequest.BodyRangeOf(entry));
        Note(call, RequestOpKind.DeleteRange, entry);
        KvError error = RequestChecks.DeleteRange(body);
        if (error == KvError.None)
            error = unknown;
        return error == KvError.None ? AdmitAsync(entry, _deletes, call, reply) : RefuseAsync(error);
    }

    public ValueTask<Status> TxnAsync(ReadOnlySequence<byte> request, GrpcCall call, MessageWriter reply)
    {
        if (call.WaitedFor is Proposal done)
            return AnswerAsync(done, done.Error, _txns, call, reply);
        KvError unknown = authorizer.Identify(call, out Caller caller);
        ulong id = proposer.NextId();
        byte[] entry = LoggedRequest.Encode(LoggedRequest.TxnField, request, id, caller.UserName, caller.AuthRevision);
        ReadOnlyMemory<byte> body = entry.AsMemory(LoggedRequest.BodyRangeOf(entry));
        Note(call, RequestOpKind.Txn, entry);
        KvError error = RequestChecks.Txn(body, txnOpsMax);
        if (error != KvError.None)
            return RefuseAsync(error);
        if (RequestChecks.IsReadOnly(body.Span))
            return reads.TxnAsync(body, call, reply); // identifies the caller again, after the read index
        error = unknown == KvError.None ? HideFromStrangers(quota.CheckTxn(body.Span), entry) : unknown;
        return error == KvError.None ? AdmitAsync(entry, _txns, call, reply) : RefuseAsync(error);
    }

    private static void Note(GrpcCall call, RequestOpKind kind, byte[] entry)
    {
        if (call.KeepsMessages)
            call.Request = new KvRequest(kind, entry.AsMemory(LoggedRequest.BodyRangeOf(entry)));
    }

    private ValueTask<Status> AdmitAsync(byte[] entry, OutcomeHistogram times, GrpcCall call, MessageWriter reply) =>
        admission.TryAdmit(entry.AsSpan(LoggedRequest.BodyRangeOf(entry)), KindOf(times), call)
            ? ProposeAsync(entry, times, call, reply)
            : AdmitLargeAsync(entry, times, call, reply);

    // Only a caller with permission may have all keys measured, and reserve memory. This member may not have applied a
    // recent grant yet, so it catches up before it denies the request.
    private async ValueTask<Status> AdmitLargeAsync(
        byte[] entry, OutcomeHistogram times, GrpcCall call, MessageWriter reply)
    {
        KvError error = CheckPermissions(entry);
        if (error != KvError.None)
        {
            await reads.ConfirmAsync();
            error = CheckPermissions(entry);
        }

        if (error == KvError.None)
            error = await admission.AdmitAsync(entry.AsMemory(LoggedRequest.BodyRangeOf(entry)), KindOf(times), call);
        return error == KvError.None
            ? await ProposeAsync(entry, times, call, reply, mayPark: false)
            : GrpcErrors.ToStatus(error);
    }

    private RequestOpKind KindOf(OutcomeHistogram times) =>
        times == _puts ? RequestOpKind.Put : times == _txns ? RequestOpKind.Txn : RequestOpKind.DeleteRange;

    // A quota's refusal tells whether a key exists, so only a caller that may write the key gets it.
    private KvError HideFromStrangers(KvError error, byte[] entry) =>
        error == KvError.PrefixFull && CheckPermissions(entry) is not KvError.None and var denied ? denied : error;

    private KvError CheckPermissions(byte[] entry) =>
        LoggedRequest.TryParse(entry, out LoggedRequest request)
            ? PermissionChecks.Check(store, request)
            : KvError.Malformed;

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
