using Kv.Raft;
using Kv.Replication;
using Kv.Store;

namespace Kv.Server.Consensus;

/// <summary>Proposes membership changes to Raft.</summary>
internal sealed class ConfChangeProposer(Inbox inbox, RequestIds ids)
{
    /// <summary>Throws with etcd's status if the change is rejected, either when it is proposed or when it is applied.
    /// </summary>
    public async Task ProposeAsync(MemberChange change, ulong memberId, ReadOnlyMemory<byte> context) =>
        GrpcErrors.ThrowIfRefused(await TryProposeAsync(change, memberId, context));

    /// <summary>Proposes a change and returns the error instead of throwing.</summary>
    public async Task<KvError> TryProposeAsync(MemberChange change, ulong memberId, ReadOnlyMemory<byte> context)
    {
        var proposal = new ConfProposal(
            new ConfChange(ids.Next(), (ConfChangeType)change, new NodeId(memberId), context));
        return inbox.TryPost(ReplicaEvent.ProposeChange(proposal)) ? await proposal.Done : KvError.TooManyRequests;
    }
}
