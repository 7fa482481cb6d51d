using Etcdserverpb;
using Google.Protobuf;
using Kv.Replication;
using Kv.Store.Leases;
using Kv.Testing.Members;

namespace Kv.Simulation.Tests.Hosts;

/// <summary>Simulates the leader's lease handling. It serves renewals and revokes expired leases every half second,
/// confirming its leadership before each.</summary>
internal sealed class SimulatedLeaseExpiry(MemberProcess process, AssembledMember member)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ElectionTimeout = TimeSpan.FromSeconds(1);

    // In the simulation, one clock can run ten times as fast as another.
    private static readonly TimeSpan ProofGoodFor = ElectionTimeout / 10;

    private readonly LeadershipProof _proof = new(member.View, process.Host.Clock, ProofGoodFor);
    private readonly List<long> _expired = [];

    private LeaseExpiryTracker ExpiryTracker => member.LeaseExpiryTracker;

    public void Run()
    {
        ulong term = _proof.Term;
        if (term != ExpiryTracker.Term && term != 0)
            ExpiryTracker.Promote(term, ElectionTimeout);
        else if (term != ExpiryTracker.Term)
            ExpiryTracker.Demote();
        if (term != 0 && !ExpiryTracker.IsIdle)
            Prove(RevokeExpired);
        process.After(process.Host.Clock.ToTrue(Interval), Run);
    }

    /// <summary>Renews a lease. The reply is the TTL, zero if the lease does not exist, or null if the client should
    /// try another member.</summary>
    public void Renew(long lease, Action<long?> reply) => Prove(term =>
    {
        if (ExpiryTracker.Renew(lease, term, out long ttl) != LeaseRenewal.NotFound)
            reply(ttl > 0 ? ttl : null);
        else
            process.Edge.Confirm(outcome => reply(outcome == ReadOutcome.Confirmed ? RenewApplied(lease, term) : null));
    });

    /// <summary>Answers a query that another member has forwarded with its read index. The reply is the remaining
    /// seconds, -1 if the lease does not exist, or null if this member cannot tell.</summary>
    public void TimeToLive(long lease, ulong readIndex, Action<long?> reply)
    {
        if (member.View.Covers(readIndex))
            reply(RemainingSeconds(lease));
        else
            process.Edge.Confirm(outcome => reply(outcome == ReadOutcome.Confirmed ? RemainingSeconds(lease) : null));
    }

    private long? RemainingSeconds(long lease)
    {
        if (_proof.Term == 0 || _proof.Term != ExpiryTracker.Term)
            return null;
        return ExpiryTracker.TryGetLifetime(lease, out LeaseLifetime life) ? life.RemainingTtl : -1;
    }

    // Retries the renewal after a read index, when every acknowledged grant has been applied.
    private long? RenewApplied(long lease, ulong term) => ExpiryTracker.Renew(lease, term, out long ttl) switch
    {
        LeaseRenewal.Renewed => ttl,
        LeaseRenewal.NotFound => 0,
        _ => null,
    };

    private void Prove(Action<ulong> proven)
    {
        if (_proof.Term == 0 || _proof.ProvenTerm != 0)
        {
            proven(_proof.ProvenTerm);
            return;
        }

        LeadershipProof.Round round = _proof.Begin();
        process.Edge.Ask(new ReadBatch { IsProofOnly = true }, outcome =>
        {
            _proof.End(round, outcome);
            proven(_proof.ProvenTerm);
        });
    }

    private void RevokeExpired(ulong term)
    {
        if (term == 0 || term != ExpiryTracker.Term)
            return;
        _expired.Clear();
        ExpiryTracker.TakeExpired(_expired);
        foreach (long lease in _expired)
            Revoke(lease, term);
    }

    private void Revoke(long lease, ulong term)
    {
        var request = new InternalRaftRequest
        {
            Header = new RequestHeader { ID = member.Proposer.NextId() },
            LeaseRevoke = new LeaseRevokeRequest { ID = lease },
        };
        _ = member.Proposer.ProposePriority(new Proposal(), request.ToByteArray(), onlyInTerm: term).AsTask();
    }
}
