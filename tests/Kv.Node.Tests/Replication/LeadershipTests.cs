using Etcdserverpb;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;
using Kv.Store.Leases;
using Kv.Testing;

namespace Kv.Node.Tests.Replication;

/// <summary>Tests leader-only actions and what happens to them when leadership is lost.</summary>
public sealed class LeadershipTests
{
    private const long LeaseId = 5;
    private const int TicksMax = 80; // longer than the request timeout
    private static readonly TimeSpan GoodFor = TimeSpan.FromSeconds(1);

    private static InternalRaftRequest Revocation =>
        new() { LeaseRevoke = new LeaseRevokeRequest { ID = LeaseId } };

    /// <summary>A deposed leader's proposal reaches only its own log and is later overwritten. Its later proposals are
    /// rejected.</summary>
    [Fact]
    public void A_lease_revocation_by_a_deposed_leader_has_no_effect()
    {
        using var cluster = new SteppedCluster();
        SteppedMember deposed = cluster.Elect();
        ulong term = deposed.View.SettledTerm;
        Grant(cluster, ttl: 60);
        Isolate(cluster, deposed);
        cluster.Until(() => cluster.Leader != deposed, "another leads");
        Task<KvError> early = deposed.Decide(Revocation, term);
        deposed.RunUntilIdle();

        cluster.Network.Heal();
        cluster.Elect();
        Task<KvError> late = deposed.Decide(Revocation, term);
        cluster.Settle();
        Assert.Equal(KvError.LeaderChanged, Error(late));
        cluster.Tick(TicksMax);
        Assert.NotEqual(KvError.None, Error(early));
        cluster.AssertEqual();
        Assert.All(cluster.Members, member => Assert.True(member.Store.Leases.Exists(LeaseId)));
    }

    /// <summary>A leader-only proposal fails, whereas an ordinary request would wait for the next leader.</summary>
    [Fact]
    public void A_leader_only_proposal_is_not_forwarded_to_the_next_leader()
    {
        using var cluster = new SteppedCluster();
        SteppedMember deposed = cluster.Elect();
        ulong term = deposed.View.SettledTerm;
        Grant(cluster, ttl: 60);
        Isolate(cluster, deposed);
        cluster.Until(() => deposed.View.Leader == NodeId.None, "it has stepped down");
        Assert.Equal(0UL, deposed.View.SettledTerm);
        Task<KvError> decision = deposed.Decide(Revocation, term);
        deposed.RunUntilIdle();

        Assert.Equal(KvError.LeaderChanged, Error(decision));
        cluster.Network.Heal();
        cluster.Elect();
        cluster.AssertEqual();
        Assert.All(cluster.Members, member => Assert.True(member.Store.Leases.Exists(LeaseId)));
    }

    [Fact]
    public void Quorum_confirmation_proves_leadership_for_a_limited_time()
    {
        using var cluster = new SteppedCluster();
        SteppedMember leader = cluster.Elect();
        var time = new ManualTime();
        var proof = new LeadershipProof(leader.View, time, GoodFor);
        Assert.Equal(0UL, proof.ProvenTerm);
        Assert.Equal(ReadOutcome.Confirmed, Prove(cluster, leader, proof));
        Assert.Equal(leader.View.Term, proof.ProvenTerm);

        // The confirmation's age counts from the start of the round, because a new leader may have been elected since.
        ReadBatch slow = leader.BeginRead(isProofOnly: true);
        LeadershipProof.Round round = proof.Begin();
        time.Advance(GoodFor);
        cluster.Settle();
        Assert.Equal(ReadOutcome.Confirmed, Outcome(slow));
        proof.End(round, ReadOutcome.Confirmed);
        Assert.Equal(0UL, proof.ProvenTerm);

        Isolate(cluster, leader);
        Assert.Null(Prove(cluster, leader, proof));
        Assert.True(leader.View.IsLeader);
        Assert.Equal(0UL, proof.ProvenTerm);
    }

    [Fact]
    public void A_leadership_proof_expires_with_the_term()
    {
        using var cluster = new SteppedCluster();
        SteppedMember leader = cluster.Elect();
        var proof = new LeadershipProof(leader.View, new ManualTime(), GoodFor);
        Prove(cluster, leader, proof);
        NodeId other = cluster.Followers.First().Id;
        leader.Inbox.Post(ReplicaEvent.Transfer(other));
        cluster.Until(() => leader.View.Leader == other, "another leads");
        Assert.Equal(0UL, proof.ProvenTerm);

        cluster.Leader.Inbox.Post(ReplicaEvent.Transfer(leader.Id));
        cluster.Until(() => leader.View.SettledTerm != 0, "it leads again");
        Assert.Equal(0UL, proof.ProvenTerm);
    }

    /// <summary>The removed voter may have acknowledged writes that this member has not applied yet.</summary>
    [Fact]
    public void The_last_of_two_voters_reads_locally_once_committed_entries_are_applied()
    {
        var self = new NodeId(1);
        var view = new ReplicaView();
        view.Publish(NodeOf(self, new NodeId(2)), applied: 4, ownTermStart: 3);
        Assert.False(view.ReadsLocally);

        RaftNode alone = NodeOf(self);
        view.Publish(alone, applied: 5, ownTermStart: 3);
        Assert.False(view.ReadsLocally);
        view.Publish(alone, applied: alone.Committed, ownTermStart: 3);
        Assert.True(view.ReadsLocally);
    }

    /// <summary>Otherwise every leader change would reset a long lease's TTL, and it might never expire.</summary>
    [Fact]
    public void A_new_leader_keeps_the_remaining_TTL_of_a_long_lease_even_after_a_restart()
    {
        using var cluster = new SteppedCluster();
        SteppedMember first = cluster.Elect();
        var time = new ManualTime();
        LeaseExpiryTracker expiryTracker = Lead(first, time);
        Grant(cluster, ttl: 3600);
        expiryTracker.TakeExpired([]);
        time.Advance(TimeSpan.FromMinutes(5));
        Checkpoint(cluster, first, expiryTracker);

        cluster.Kill(first.Id.Value);
        SteppedMember second = cluster.Elect();
        expiryTracker = Lead(second, time);
        Assert.True(expiryTracker.TryGetLifetime(LeaseId, out LeaseLifetime life));
        Assert.Equal(3300, life.RemainingTtl);
        Checkpoint(cluster, second, expiryTracker);

        second.Commit();
        cluster.Kill(second.Id.Value);
        SteppedMember again = cluster.Start(second.Id.Value);
        cluster.Elect();
        cluster.Settle();
        Assert.Equal(3300, RemainingAt(again, time));
    }

    private static void Checkpoint(SteppedCluster cluster, SteppedMember leader, LeaseExpiryTracker expiryTracker)
    {
        var due = new List<Kv.Store.Leases.LeaseCheckpoint>();
        expiryTracker.TakeCheckpoints(due);
        var request = new LeaseCheckpointRequest();
        request.Checkpoints.AddRange(due.Select(one =>
            new Etcdserverpb.LeaseCheckpoint { ID = one.Id, RemainingTTL = one.Encoded }));
        Task<KvError> reported = leader.Decide(new() { LeaseCheckpoint = request }, expiryTracker.Term);
        cluster.Settle();
        Assert.Equal(KvError.None, Error(reported));
    }

    private static LeaseExpiryTracker Lead(SteppedMember member, ManualTime time)
    {
        var expiryTracker = new LeaseExpiryTracker(member.Store.Leases, time, new LeaseExpiryOptions());
        expiryTracker.Promote(member.View.Term, TimeSpan.Zero);
        return expiryTracker;
    }

    private static long RemainingAt(SteppedMember member, ManualTime time)
    {
        Assert.True(Lead(member, time).TryGetLifetime(LeaseId, out LeaseLifetime life));
        return life.RemainingTtl;
    }

    private static void Grant(SteppedCluster cluster, long ttl)
    {
        var grant = new LeaseGrantRequest { ID = LeaseId, TTL = ttl };
        Task<KvError> granted = cluster.Leader.Begin(new() { LeaseGrant = grant });
        cluster.Settle();
        Assert.Equal(KvError.None, Error(granted));
    }

    private static void Isolate(SteppedCluster cluster, SteppedMember member)
    {
        foreach (SteppedMember other in cluster.Members.Where(other => other != member))
            cluster.Network.Cut(member.Id, other.Id);
    }

    // Returns null if the round did not complete.
    private static ReadOutcome? Prove(SteppedCluster cluster, SteppedMember member, LeadershipProof proof)
    {
        LeadershipProof.Round round = proof.Begin();
        ReadBatch batch = member.BeginRead(isProofOnly: true);
        cluster.Settle();
        if (Outcome(batch) is not { } outcome)
            return null;
        proof.End(round, outcome);
        return outcome;
    }

    private static ReadOutcome? Outcome(ReadBatch batch) => batch.Done.IsCompleted ? batch.Done.Result : null;

    private static KvError Error(Task<KvError> answered)
    {
        Assert.True(answered.Wait(Eventually.Deadline), "There was no answer.");
        return answered.Result;
    }

    // Creates a node in term 2 with six committed entries.
    private static RaftNode NodeOf(params NodeId[] voters) => new(
        new RaftOptions { Id = voters[0], Random = new Random(1) },
        new RestoredState
        {
            HardState = new HardState(2, voters[0], Commit: 6),
            Conf = ConfState.OfVoters(voters),
            Entries =
            [
                .. Enumerable.Range(1, 6).Select(index =>
                    new Entry(new EntryId(2, (ulong)index), EntryType.Normal, default)),
            ],
        });
}
