using Kv.Raft;
using Kv.Replication;
using Kv.Store;

namespace Kv.Node.Tests.Replication;

/// <summary>Writes sent to followers during a leadership transfer must be applied promptly and exactly once.</summary>
public sealed class HandoverTests
{
    private const int ElectionTicks = 10;

    /// <summary>The writes must complete through messages alone, without any tick.</summary>
    [Fact]
    public void Forwarded_writes_survive_a_leader_transfer_and_apply_once()
    {
        using var cluster = new SteppedCluster();
        SteppedMember former = cluster.Elect();
        SteppedMember[] followers = [.. cluster.Followers];
        long revision = cluster.Put(former, "before", "x");

        former.Inbox.Post(ReplicaEvent.Transfer(followers[0].Id));
        former.Step();
        PendingPut[] puts =
            [.. Enumerable.Range(0, 20).Select(put => followers[put % 2].BeginPut($"key{put}", $"{put}"))];
        cluster.Settle();

        Assert.True(followers[0].View.IsLeader);
        Assert.Equal(Revisions(revision, puts.Length), puts.Select(put => put.Revision()).Order());
        cluster.AssertEqual();
        Assert.Equal(revision + puts.Length, former.Store.Kv.CurrentRevision);
    }

    /// <summary>Each iteration lets the transfer advance one step further before the writes arrive.</summary>
    [Fact]
    public void A_write_through_a_follower_may_come_at_any_moment_of_a_change_of_leaders()
    {
        for (int steps = 0; steps < 30; steps++)
        {
            using var cluster = new SteppedCluster();
            SteppedMember former = cluster.Elect();
            SteppedMember[] followers = [.. cluster.Followers];
            former.Inbox.Post(ReplicaEvent.Transfer(followers[0].Id));
            for (int step = 0; step < steps; step++)
            {
                cluster.Members.ElementAt(step % 3).Step();
                cluster.Network.Deliver();
            }

            PendingPut[] puts = [.. followers.Select(follower => follower.BeginPut($"{follower.Id}", "x"))];
            cluster.Settle();

            Assert.All(puts, put => Assert.False(put.IsWaiting, $"A write waits that came after {steps} steps."));
            Assert.Equal(Revisions(1, puts.Length), puts.Select(put => put.Revision()).Order());
            cluster.AssertEqual();
        }
    }

    [Fact]
    public void A_forwarded_write_commits_when_the_transfer_is_aborted()
    {
        using var cluster = new SteppedCluster();
        SteppedMember leader = cluster.Elect();
        SteppedMember[] followers = [.. cluster.Followers];
        cluster.Network.Cut(leader.Id, followers[0].Id);
        cluster.Network.Cut(followers[1].Id, followers[0].Id);
        leader.Inbox.Post(ReplicaEvent.Transfer(followers[0].Id));
        cluster.Settle();
        PendingPut put = followers[1].BeginPut("a", "x");
        cluster.Settle();
        Assert.True(put.IsWaiting);

        cluster.Tick(ElectionTicks);
        Assert.Equal(2, put.Revision());
        Assert.True(leader.View.IsLeader);
    }

    /// <summary>The client gets an error that leaves the outcome open, and the write must never be applied later.
    /// </summary>
    [Fact]
    public void A_write_held_too_long_by_a_former_leader_is_dropped()
    {
        using var cluster = new SteppedCluster();
        SteppedMember former = cluster.Elect();
        SteppedMember[] followers = [.. cluster.Followers];
        cluster.Network.Held.Add(MessageType.TimeoutNow);
        former.Inbox.Post(ReplicaEvent.Transfer(followers[0].Id));
        PendingPut put = followers[1].BeginPut("a", "x");
        cluster.Settle();

        // The old leader votes, but then hears nothing from the new leader.
        cluster.Network.Held.Add(MessageType.Append);
        cluster.Network.Held.Add(MessageType.Heartbeat);
        cluster.Network.Held.Remove(MessageType.TimeoutNow);
        cluster.Settle();
        Assert.Equal(NodeId.None, former.View.Leader);
        foreach (SteppedMember follower in followers)
            cluster.Network.Cut(former.Id, follower.Id);
        cluster.Network.Held.Clear();
        cluster.Until(() => !put.IsWaiting, "the write ends");
        Assert.Equal(KvError.TimeoutDueToLeaderFailure, put.Outcome());

        cluster.Network.Heal();
        cluster.Elect();
        cluster.AssertEqual();
        Assert.Null(former.Get("a"));
    }

    private static IEnumerable<long> Revisions(long after, int count) =>
        Enumerable.Range(1, count).Select(put => after + put);
}
