using Kv.Raft;
using Kv.Replication;
using Kv.Store;

namespace Kv.Node.Tests.Replication;

/// <summary>Tests replication in a cluster, both when it is healthy and when a member is down.</summary>
public sealed class ClusterTests
{
    [Fact]
    public void Acknowledged_writes_reach_all_members()
    {
        using var cluster = new SteppedCluster();
        SteppedMember leader = cluster.Elect();
        for (int put = 0; put < 100; put++)
            Assert.Equal(put + 2, cluster.Put(leader, $"key{put % 7}", $"value{put}"));

        cluster.AssertEqual();
        Assert.All(cluster.Members, member => Assert.Equal("value99", member.Get("key1")));
        Assert.Equal(0, cluster.Network.SnapshotsSent);
    }

    /// <summary>The entry returns from the leader without the local tag that links it to the waiting call.</summary>
    [Fact]
    public void A_write_through_a_follower_is_answered_there()
    {
        using var cluster = new SteppedCluster();
        cluster.Elect();
        long revision = 1;
        foreach (SteppedMember follower in cluster.Followers)
        {
            for (int put = 0; put < 10; put++)
                Assert.Equal(++revision, cluster.Put(follower, $"{follower.Id}.{put}", "x"));
        }

        cluster.AssertEqual();
    }

    [Fact]
    public void Writes_through_all_members_at_once_are_each_answered_once()
    {
        using var cluster = new SteppedCluster();
        cluster.Elect();
        var puts = new List<PendingPut>();
        for (int put = 0; put < 60; put++)
            puts.Add(cluster[(ulong)(put % 3) + 1].BeginPut($"key{put}", "x"));
        cluster.Settle();

        IEnumerable<long> revisions = puts.Select(put => put.Revision()).Order();
        Assert.Equal(Enumerable.Range(2, 60).Select(revision => (long)revision), revisions);
        cluster.AssertEqual();
    }

    [Fact]
    public void Ticks_that_are_skipped_bring_the_first_election_forward_and_disturb_no_later_one()
    {
        Assert.InRange(TicksToElection(skipped: 8), 1, TicksToElection(skipped: 0) - 6);

        using var cluster = new SteppedCluster();
        ulong term = cluster.Elect().View.Term;
        foreach (SteppedMember member in cluster.Members)
            member.Inbox.Post(ReplicaEvent.SkipTicks(100));
        cluster.Settle();
        Assert.All(cluster.Members, member => Assert.Equal(term, member.View.Term));
    }

    [Fact]
    public void Leader_changes_never_show_two_leaders_in_one_term()
    {
        const int Changes = 6;
        using var cluster = new SteppedCluster();
        cluster.Elect();
        for (int change = 0; change < Changes; change++)
        {
            // The third member gets no vote request, so it learns of the new term and the new leader at the same time.
            SteppedMember[] followers = [.. cluster.Followers];
            (SteppedMember heir, SteppedMember third) = (followers[0], followers[1]);
            cluster.Network.Cut(heir.Id, third.Id);
            cluster.Leader.Inbox.Post(ReplicaEvent.Transfer(heir.Id));
            cluster.Until(() => heir.View.IsLeader, $"{heir.Id} leads");
            cluster.Network.Heal();
            cluster.Until(() => third.View.Leader == heir.Id, $"{third.Id} follows");
        }

        cluster.Put(cluster.Leader, "a", "1");
        IGrouping<ulong, TermView>[] terms =
        [
            .. cluster.Members.SelectMany(member => member.SeenWhileWriting)
                .Where(seen => seen.Leader != NodeId.None).GroupBy(seen => seen.Term),
        ];
        Assert.InRange(terms.Length, Changes, int.MaxValue);
        Assert.All(terms, term => Assert.Single(term.Select(seen => seen.Leader).Distinct()));
    }

    [Fact]
    public void A_read_index_is_confirmed_on_all_members()
    {
        using var cluster = new SteppedCluster();
        SteppedMember leader = cluster.Elect();
        foreach (SteppedMember member in cluster.Members)
        {
            cluster.Put(leader, "key", $"{member.Id}");
            ReadBatch read = member.BeginRead();
            cluster.Settle();
            Assert.Equal(ReadOutcome.Confirmed, Outcome(read));
            Assert.Equal($"{member.Id}", member.Get("key"));
        }
    }

    /// <summary>If no leader responds, read rounds must time out, including those that never started.</summary>
    [Fact]
    public void Reads_recover_after_a_quorum_loss_longer_than_their_timeout()
    {
        using var cluster = new SteppedCluster();
        cluster.Elect();
        SteppedMember follower = cluster.Followers.First();
        foreach (SteppedMember other in cluster.Members.Where(other => other != follower))
            cluster.Network.Cut(other.Id, follower.Id);
        ReadBatch[] late = [follower.BeginRead(), follower.BeginRead()];
        Assert.All(late, read => Assert.True(read.IsOpen));
        cluster.Until(() => late.All(read => read.Done.IsCompleted), "the readers are told that time is up");
        Assert.All(late, read => Assert.Equal(ReadOutcome.TimedOut, Outcome(read)));
        Assert.All(late, read => Assert.False(read.IsOpen));

        cluster.Network.Heal();
        cluster.Elect();
        ReadBatch again = follower.BeginRead();
        cluster.Until(() => again.Done.IsCompleted, "a read is answered");
        Assert.Equal(ReadOutcome.Confirmed, Outcome(again));
    }

    /// <summary>A confirmed read must still wait until this member has applied the read index.</summary>
    [Fact]
    public void A_read_waits_for_what_was_committed_when_it_was_asked_for()
    {
        using var cluster = new SteppedCluster();
        SteppedMember leader = cluster.Elect();
        SteppedMember follower = cluster.Followers.First();
        cluster.Network.Held.Add(MessageType.Append);
        PendingPut put = leader.BeginPut("key", "new");
        cluster.Settle();
        Assert.True(put.IsWaiting);

        // The leader and the other follower form a majority.
        cluster.Network.Cut(leader.Id, follower.Id);
        cluster.Network.Held.Clear();
        cluster.Settle();
        put.Revision();
        cluster.Network.Heal();

        cluster.Network.Held.Add(MessageType.Append);
        ReadBatch read = follower.BeginRead();
        cluster.Tick(3);
        Assert.False(read.Done.IsCompleted);
        Assert.Null(follower.Get("key"));

        cluster.Network.Held.Clear();
        cluster.Until(() => read.Done.IsCompleted, "the read is confirmed");
        Assert.Equal(ReadOutcome.Confirmed, Outcome(read));
        Assert.Equal("new", follower.Get("key"));
    }

    /// <summary>Reads that arrive during a round must not wait for a tick. The next test checks that round numbers are
    /// unique across members, because an etcd 3.6 or older leader identifies a round only by its number.</summary>
    [Fact]
    public void Reads_during_a_ReadIndex_round_need_no_tick_to_finish()
    {
        using var cluster = new SteppedCluster();
        cluster.Elect();
        foreach (SteppedMember member in cluster.Members)
        {
            ReadBatch[] reads = [member.BeginRead(), member.BeginRead(), member.BeginRead()];
            cluster.Settle(); // no time passes
            Assert.All(reads, read => Assert.Equal(ReadOutcome.Confirmed, Outcome(read)));
        }
    }

    [Fact]
    public void ReadIndex_contexts_are_unique_across_members()
    {
        using var cluster = new SteppedCluster();
        cluster.Elect();
        ReadBatch[] reads = [.. cluster.Members.Select(member => member.BeginRead())];
        foreach (SteppedMember member in cluster.Members)
            member.Step();
        Assert.Distinct(reads.Select(read => read.Context));
        cluster.Settle();
    }

    [Fact]
    public void A_member_that_was_killed_catches_up_by_the_log()
    {
        using var cluster = new SteppedCluster();
        SteppedMember leader = cluster.Elect();
        ulong killed = cluster.Followers.First().Id.Value;
        cluster.Put(leader, "a", "1");
        cluster.Kill(killed);
        for (int put = 0; put < 3; put++)
            cluster.Put(leader, "a", $"{put}");

        cluster.Start(killed);
        cluster.AssertEqual();
        Assert.Equal("2", cluster[killed].Get("a"));
        Assert.Equal(0, cluster.Network.SnapshotsSent);
    }

    [Fact]
    public void Leader_failover_loses_no_write()
    {
        using var cluster = new SteppedCluster();
        SteppedMember first = cluster.Elect();
        long revision = cluster.Put(first, "a", "1");
        ulong killed = first.Id.Value;
        cluster.Kill(killed);
        SteppedMember second = cluster.Elect();
        Assert.Equal(revision + 1, cluster.Put(second, "a", "2"));

        cluster.Start(killed);
        cluster.Elect();
        cluster.AssertEqual();
        Assert.Equal("2", cluster[killed].Get("a"));
    }

    /// <summary>As in etcd, a request waits for a leader until its normal timeout.</summary>
    [Fact]
    public void A_write_without_a_leader_is_committed_by_the_next_leader()
    {
        using var cluster = new SteppedCluster();
        cluster.Kill(cluster.Elect().Id.Value);
        cluster.Network.Held.Add(MessageType.PreVote);
        cluster.Until(() => cluster.Members.All(member => member.View.Leader == NodeId.None), "nobody leads");
        PendingPut[] puts = [.. cluster.Members.Select(member => member.BeginPut($"{member.Id}", "x"))];
        cluster.Tick(20);
        cluster.Network.Held.Clear();
        cluster.Elect();
        cluster.Settle();
        Assert.Equal([2L, 3L], puts.Select(put => put.Revision()).Order());
        cluster.AssertEqual();
    }

    [Fact]
    public void Pending_reads_fail_with_LeaderChanged()
    {
        using var cluster = new SteppedCluster();
        SteppedMember first = cluster.Elect();
        SteppedMember follower = cluster.Followers.First();
        cluster.Network.Held.Add(MessageType.ReadIndex);
        ReadBatch read = follower.BeginRead();
        cluster.Settle();
        cluster.Kill(first.Id.Value);
        cluster.Network.Held.Clear();
        cluster.Elect();
        Assert.Equal(ReadOutcome.LeaderChanged, Outcome(read));

        ReadBatch again = follower.BeginRead();
        cluster.Settle();
        Assert.Equal(ReadOutcome.Confirmed, Outcome(again));
    }

    [Fact]
    public void A_write_that_times_out_reports_the_cause()
    {
        using var cluster = new SteppedCluster();
        SteppedMember leader = cluster.Elect();
        SteppedMember follower = cluster.Followers.First();

        // The proposal is lost silently, with no other sign of failure.
        cluster.Network.Held.Add(MessageType.Propose);
        PendingPut lost = follower.BeginPut("a", "x");
        cluster.Tick(71);
        Assert.Equal(KvError.Timeout, lost.Outcome());
        cluster.Network.Held.Clear();
        cluster.Settle();

        cluster.Network.Cut(leader.Id, follower.Id);
        PendingPut cut = follower.BeginPut("b", "x");
        cluster.Settle();
        foreach (SteppedMember other in cluster.Members.Where(member => member != follower))
            cluster.Network.Cut(other.Id, follower.Id);
        cluster.Until(() => !cut.IsWaiting, "the write without a leader ends");
        Assert.Equal(KvError.Timeout, cut.Outcome());

        PendingPut unsent = follower.BeginPut("c", "x");
        cluster.Until(() => !unsent.IsWaiting, "the write that no leader received ends");
        Assert.Equal(KvError.TimeoutWithoutLeader, unsent.Outcome());
    }

    [Fact]
    public void A_write_lost_in_a_leader_change_times_out_due_to_leader_failure()
    {
        using var cluster = new SteppedCluster();
        SteppedMember leader = cluster.Elect();
        SteppedMember follower = cluster.Followers.First();
        cluster.Network.Held.Add(MessageType.Propose);
        PendingPut put = follower.BeginPut("a", "x");
        cluster.Settle();
        cluster.Kill(leader.Id.Value); // the proposal is lost too
        cluster.Network.Held.Clear();
        cluster.Settle();
        cluster.Elect();
        Assert.True(put.IsWaiting);

        // The put fails before its full timeout: once the new leader has committed, the lost entry can no longer
        // appear.
        cluster.Tick(11);
        Assert.False(put.IsWaiting);
        Assert.Equal(KvError.TimeoutDueToLeaderFailure, put.Outcome());
    }

    /// <summary>Entries that the old leader replicated before it died are committed by the new leader, and their calls
    /// succeed.</summary>
    [Fact]
    public void A_write_replicated_by_the_former_leader_is_committed_by_the_next()
    {
        using var cluster = new SteppedCluster();
        SteppedMember leader = cluster.Elect();
        cluster.Network.Held.Add(MessageType.AppendResponse);
        PendingPut[] puts = [.. cluster.Followers.Select(follower => follower.BeginPut($"{follower.Id}", "x"))];
        cluster.Settle();
        cluster.Kill(leader.Id.Value);
        Assert.All(puts, put => Assert.True(put.IsWaiting));
        cluster.Network.Held.Clear();
        cluster.Elect();
        cluster.Settle();
        Assert.Equal([2L, 3L], puts.Select(put => put.Revision()).Order());
    }

    /// <summary>The write must not fail early until the new leader has committed, because until then its entry may
    /// still appear.</summary>
    [Fact]
    public void A_write_that_may_still_commit_waits_for_its_full_timeout()
    {
        using var cluster = new SteppedCluster();
        SteppedMember leader = cluster.Elect();
        SteppedMember follower = cluster.Followers.First();
        cluster.Network.Held.Add(MessageType.Propose);
        PendingPut put = follower.BeginPut("a", "x");
        cluster.Settle();
        cluster.Kill(leader.Id.Value);
        cluster.Network.Held.Add(MessageType.AppendResponse); // nothing is committed
        cluster.Until(() => cluster.Members.Any(member => member.View.IsLeader), "there is a leader");
        cluster.Tick(15);
        Assert.True(put.IsWaiting);
    }

    [Fact]
    public void A_write_without_a_connection_times_out_due_to_connection_lost()
    {
        using var cluster = new SteppedCluster();
        SteppedMember leader = cluster.Elect();
        cluster.Network.Held.Add(MessageType.Propose);
        cluster.Network.LooksDown.Add(leader.Id);
        PendingPut put = cluster.Followers.First().BeginPut("a", "x");
        cluster.Tick(71);
        Assert.Equal(KvError.TimeoutDueToConnectionLost, put.Outcome());
    }

    [Fact]
    public void A_write_on_a_leader_that_is_cut_off_is_not_acknowledged()
    {
        using var cluster = new SteppedCluster();
        SteppedMember leader = cluster.Elect();
        foreach (SteppedMember follower in cluster.Followers)
            cluster.Network.Cut(leader.Id, follower.Id);

        // The leader steps down within an election timeout, which leaves the write without a leader.
        PendingPut put = leader.BeginPut("a", "x");
        cluster.Until(() => !put.IsWaiting, "the write ends");
        Assert.NotEqual(KvError.None, put.Outcome());
        cluster.Network.Heal();
        cluster.Elect();
        cluster.AssertEqual();
    }

    private static ReadOutcome Outcome(ReadBatch read)
    {
        Assert.True(read.Done.IsCompleted, "The round of reading was not answered.");
        return read.Done.Result;
    }

    private static int TicksToElection(int skipped)
    {
        using var cluster = new SteppedCluster();
        foreach (SteppedMember member in cluster.Members)
            member.Inbox.Post(ReplicaEvent.SkipTicks(skipped));
        cluster.Settle();
        int ticks = 0;
        for (; !cluster.Members.Any(member => member.View.IsLeader); ticks++)
        {
            Assert.True(ticks < 100, "Nobody is elected.");
            cluster.Tick();
        }

        return ticks;
    }
}
