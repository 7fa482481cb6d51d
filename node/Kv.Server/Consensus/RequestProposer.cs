using System.Diagnostics;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Replication;
using Kv.Server.Observers;
using Kv.Server.Tracing;
using Kv.Store;

namespace Kv.Server.Consensus;

/// <summary>Proposes requests that are not on the hot path and returns the result of applying them.</summary>
internal sealed class RequestProposer(Proposer proposer, ProposalObserver observer, AlarmStore? alarms = null)
{
    public bool IsSealed => alarms?.Seal is not null;

    /// <summary>Proposes a request. Throws <see cref="RpcException"/> with etcd's code and text if it is rejected.
    /// </summary>
    /// <param name="onlyInTerm">Applies only to priority requests; see <see cref="Proposer.ProposePriority"/>.</param>
    /// <param name="repeatsId">Marks the request as the member's own; see <see cref="LoggedRequest.RepeatsId"/>.
    /// </param>
    public async Task<Applied<IMessage?>> ProposeAsync(
        InternalRaftRequest request, Caller caller = default, ulong onlyInTerm = 0, bool repeatsId = false)
    {
        ulong id = proposer.NextId();
        request.Header = new RequestHeader { ID = id, Username = caller.UserName, AuthRevision = caller.AuthRevision };

        // The leader's own revocations repeat their ID here, which etcd allows. The archive's history can so tell the
        // expiry of a lease from a client's revocation.
        request.ID = repeatsId || (request.LeaseRevoke is not null && onlyInTerm != 0) ? id : 0;
        byte[] entry = request.ToByteArray();
        int field = LoggedRequest.FieldOf(entry);
        long start = Stopwatch.GetTimestamp();
        Proposal proposal = proposer.Rent();
        RequestTrace? trace = Spans.IsEnabled ? RequestTrace.Of(Activity.Current) : null;
        observer.OnProposing();
        KvError error = await (ApiMethods.IsPriorityEntry(field)
            ? proposer.ProposePriority(proposal, entry, trace, onlyInTerm)
            : proposer.Propose(proposal, entry, trace));
        trace?.End(entry, proposal.AppliedAt, error);
        observer.OnEnded(observer.TimesOf(field), start, proposal.AppliedAt, error);
        var answer = new Applied<IMessage?>(proposal.Reply.Message, proposal.Reply.Revision);
        proposer.Return(proposal);
        GrpcErrors.ThrowIfRefused(error);
        return answer;
    }

    /// <summary>Proposes a request whose response is a <typeparamref name="TResponse"/>.</summary>
    public async Task<Applied<TResponse>> ProposeAsync<TResponse>(InternalRaftRequest request, Caller caller = default)
        where TResponse : class, IMessage, new()
    {
        (IMessage? response, long revision) = await ProposeAsync(request, caller);
        return new Applied<TResponse>(response as TResponse ?? new TResponse(), revision);
    }
}
