using Kv.Node.Tests.Replication;
using Kv.Raft;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Cli;

/// <summary>Tests --force-new-cluster with a minimum revision, on simulated disks that lose power.</summary>
public sealed class ForcedRestoreTests
{
    private const long Min = 100_000_000_000_000;
    private const int OperationsMax = 500;

    [Fact]
    public void After_a_power_failure_at_any_step_a_joining_member_gets_every_entry_and_the_revision()
    {
        for (int operation = 1; operation < OperationsMax; operation++)
        {
            using var cluster = new SteppedCluster(seed: operation);
            ulong survivor = Survive(cluster, leader => leader.BeginPut("uncommitted", "maybe"));
            SimulatedDisk disk = cluster.Disk(survivor);
            disk.CrashAtOperation = disk.OperationCount + operation;
            bool isInterrupted = Record.Exception(() => SteppedMember.Raise(disk, Min)) is not null;
            Assert.Equal(isInterrupted, disk.IsOff);
            disk.Crash();

            SteppedMember alone = Force(cluster, survivor, Min);
            Assert.Equal((Min, Min), (alone.Store.Kv.CurrentRevision, alone.Store.Kv.CompactRevision));
            Assert.Equal(MemberSetup.ClusterId, alone.Opened.Contents.Metadata.ClusterId);
            Assert.True(alone.Store.Members.IsRemoved(survivor == 1 ? 2UL : 1UL));
            cluster.Change(alone, ConfChangeType.AddNode, 9, MemberJson.Encode(MemberSetup.Member(9)));
            SteppedMember joined = cluster.Start(9);
            cluster.Elect();
            cluster.AssertEqual();
            Assert.Equal(("x", "maybe"), (joined.Get("key"), joined.Get("uncommitted")));
            if (!isInterrupted)
                return;
        }

        Assert.Fail("The restore never finished.");
    }

    [Fact]
    public void A_restart_keeps_later_writes_and_only_a_higher_minimum_raises_again()
    {
        using var cluster = new SteppedCluster();
        ulong survivor = Survive(cluster, _ => { });
        Assert.Equal(Min + 1, cluster.Put(Force(cluster, survivor, Min), "after", "1"));
        cluster.Kill(survivor);

        Assert.Equal(Min + 2, cluster.Put(Force(cluster, survivor, Min), "after", "2"));
        cluster.Kill(survivor);

        SteppedMember again = Force(cluster, survivor, 2 * Min);
        Assert.Equal((2 * Min, "2"), (again.Store.Kv.CurrentRevision, again.Get("after")));
    }

    [Fact]
    public void A_revision_that_the_log_takes_above_the_minimum_stays()
    {
        using var cluster = new SteppedCluster();
        ulong survivor = Survive(cluster, leader =>
        {
            leader.BeginPut("a", "1");
            leader.BeginPut("b", "1");
        });

        SteppedMember alone = Force(cluster, survivor, min: 3);

        Assert.Equal((4, -1), (alone.Store.Kv.CurrentRevision, alone.Store.Kv.CompactRevision));
    }

    [Fact]
    public void Entries_after_an_uncommitted_removal_of_the_survivor_are_kept()
    {
        using var cluster = new SteppedCluster();
        ulong survivor = Survive(cluster, leader =>
        {
            leader.BeginChange(ConfChangeType.RemoveNode, leader.Id.Value, []);
            cluster.Settle();
            leader.BeginPut("later", "maybe");
        });

        SteppedMember alone = Force(cluster, survivor, Min);

        Assert.Equal(("maybe", 0), (alone.Get("later"), alone.RemovedCount));
    }

    [Fact]
    public void A_learner_becomes_the_only_voter()
    {
        using var cluster = new SteppedCluster(founders: 1);
        byte[] learner = MemberJson.Encode(MemberSetup.Member(2) with { IsLearner = true });
        cluster.Change(cluster.Elect(), ConfChangeType.AddLearnerNode, 2, learner);
        cluster.Start(2);
        cluster.Elect();
        cluster.AssertEqual();
        cluster.Kill(1);
        cluster.Kill(2);

        Assert.Equal(Min + 1, cluster.Put(Force(cluster, 2, Min), "after", "1"));
    }

    [Fact]
    public void A_member_without_a_quorum_shows_its_last_entry_also_after_a_restart()
    {
        using var cluster = new SteppedCluster();
        EntryId last = default;
        ulong survivor = Survive(cluster, leader =>
        {
            last = new EntryId(leader.View.Term, leader.View.Committed + 1);
            leader.BeginPut("uncommitted", "maybe");
            cluster.Settle();
            Assert.Equal(last, leader.View.LastEntry);
        });

        Assert.Equal(last, cluster.Start(survivor).View.LastEntry);
    }

    /// <param name="withoutQuorum">Gets the leader after the others are lost.</param>
    /// <returns>The leader, which is stopped too.</returns>
    private static ulong Survive(SteppedCluster cluster, Action<SteppedMember> withoutQuorum)
    {
        SteppedMember leader = cluster.Elect();
        cluster.Put(leader, "key", "x");
        foreach (ulong lost in cluster.Followers.Select(member => member.Id.Value).ToList())
            cluster.Kill(lost);
        withoutQuorum(leader);
        cluster.Settle();
        cluster.Kill(leader.Id.Value);
        return leader.Id.Value;
    }

    private static SteppedMember Force(SteppedCluster cluster, ulong survivor, long min)
    {
        SteppedMember.Raise(cluster.Disk(survivor), min);
        SteppedMember alone = cluster.Start(survivor, isForced: true);
        cluster.Elect();
        Assert.Empty(alone.Opened.Repairs);
        Assert.Equal([MemberSetup.Member(survivor).PeerUrls], alone.Store.Members.Members.Select(one => one.PeerUrls));
        Assert.Equal([new NodeId(survivor)], alone.Status.Conf.Voters);
        return alone;
    }
}
