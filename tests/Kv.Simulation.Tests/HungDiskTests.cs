using Kv.Raft;
using Kv.Replication;
using Kv.Simulation.Tests.Faults;
using Kv.Simulation.Tests.Hosts;
using Kv.Store;
using Kv.Testing;

namespace Kv.Simulation.Tests;

/// <summary>A stalled disk costs the leadership if another member can do better, and nothing otherwise.</summary>
public sealed class HungDiskTests
{
    private static readonly TimeSpan Forever = TimeSpan.MaxValue;

    public static TheoryData<string> Files => [.. Enum.GetNames<HostFiles>()];

    [Theory]
    [MemberData(nameof(Files))]
    public void A_leader_whose_disk_hangs_is_replaced(string files) => RunTrial(files, Forever);

    [Theory]
    [MemberData(nameof(Files))]
    public void A_leader_whose_syncs_take_five_seconds_is_replaced(string files) =>
        RunTrial(files, TimeSpan.FromSeconds(5));

    /// <summary>The leader cannot send the snapshot that the follower needs, so its successor does.</summary>
    [Fact]
    public void A_follower_that_needs_a_snapshot_gets_its_leases_from_the_next_leader()
    {
        using var quiet = new QuietCluster(checkpointEntries: 10);
        MemberProcess leader = quiet.Leader;
        MemberProcess behind = quiet.Followers[0];
        quiet.Cluster.Network[leader.Host.Id, behind.Host.Id].IsCut = true;
        quiet.WriteFor(30, leader);
        quiet.Cluster.Network[leader.Host.Id, behind.Host.Id].IsCut = false;

        new HungDiskTrial(quiet.World, quiet.Cluster).Run(HostFiles.Pages, Forever);

        Assert.Equal(1, behind.SnapshotsReceived);
        quiet.Convergence.Reach();
        quiet.Convergence.RequireEqual();
    }

    /// <summary>Nothing commits, because the quorum needs either the leader's WAL or a snapshot from it.</summary>
    [Fact]
    public void A_hung_leader_is_replaced_while_the_only_other_follower_waits_for_a_snapshot()
    {
        using var quiet = new QuietCluster(checkpointEntries: 10);
        MemberProcess leader = quiet.Leader;
        MemberProcess[] followers = quiet.Followers;
        quiet.Cluster.Network[leader.Host.Id, followers[0].Host.Id].IsCut = true;
        quiet.WriteFor(30, leader);
        leader.Host.Delay(HostFiles.All, Forever);
        quiet.Cluster.Network[leader.Host.Id, followers[0].Host.Id].IsCut = false;

        quiet.WriteFor(1, followers[1], static error => Assert.Equal(KvError.None, error));

        quiet.Require(() => followers[1].View.IsLeader && followers[0].SnapshotsReceived == 1, seconds: 10);
        quiet.WriteFor(10, followers[1], static error => Assert.Equal(KvError.None, error));
    }

    [Fact]
    public void Syncs_of_two_seconds_are_no_stall()
    {
        using var quiet = new QuietCluster();
        MemberProcess leader = quiet.Leader;
        ulong term = leader.View.Term;
        leader.Host.Delay(HostFiles.All, TimeSpan.FromSeconds(2));

        for (int second = 0; second < 30; second++)
        {
            quiet.WriteFor(1, leader, static error => Assert.Equal(KvError.None, error));
            Assert.Null(leader.View.Stall);
        }

        Assert.Equal(term, quiet.Leader.View.Term);
    }

    [Fact]
    public void Followers_with_commits_of_two_seconds_replace_a_hung_leader()
    {
        using var quiet = new QuietCluster();
        MemberProcess leader = quiet.Leader;
        MemberProcess[] followers = quiet.Followers;
        leader.Host.Delay(HostFiles.All, Forever);
        foreach (MemberProcess follower in followers)
            follower.Host.Delay(HostFiles.Pages, TimeSpan.FromSeconds(2));

        quiet.WriteFor(10, followers[0]);

        Assert.Contains(quiet.Leader, followers);
    }

    /// <summary>The disks slow down one after another, so that their syncs are out of step.</summary>
    [Theory]
    [MemberData(nameof(Files))]
    public void The_leader_stays_if_all_disks_are_very_slow(string files)
    {
        using var quiet = new QuietCluster();
        MemberProcess leader = quiet.Leader;
        ulong term = leader.View.Term;
        foreach (MemberProcess member in quiet.Followers.Append(leader))
        {
            member.Host.Delay(Enum.Parse<HostFiles>(files), TimeSpan.FromSeconds(6));
            quiet.WriteFor(2, leader);
        }

        quiet.WriteFor(60, leader);

        Assert.All(quiet.Cluster.Running, member => Assert.Equal(term, member.View.Term));
        Assert.True(leader.View.IsLeader);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Writes_continue_without_a_pause_if_all_page_files_hang(int members)
    {
        using var quiet = new QuietCluster(members);
        MemberProcess leader = quiet.Leader;
        ulong term = leader.View.Term;
        foreach (Host host in quiet.Cluster.Hosts)
            host.Delay(HostFiles.Pages, Forever);

        for (int write = 0; write < 100; write++)
        {
            KvError? result = null;
            quiet.Write(leader, error => result = error);
            quiet.World.RunFor(TimeSpan.FromMilliseconds(200));
            Assert.Equal(KvError.None, result);
        }

        Assert.Equal(Host.Files.PageFile, leader.View.Stall?.Path);
        Assert.Equal(new TermView(term, leader.Member.Id, RaftRole.Leader), leader.View.Now);
    }

    [Fact]
    public void A_sole_voter_keeps_leading_and_resumes_after_a_hang()
    {
        using var quiet = new QuietCluster(members: 1);
        MemberProcess leader = quiet.Leader;
        TermView before = leader.View.Now;
        leader.Host.Delay(HostFiles.Log, Forever);
        quiet.WriteFor(15, leader);
        Assert.Equal(Host.Files.Log, leader.View.Stall?.Path);
        Assert.True(leader.View.ReadsLocally);

        leader.Host.Delay(HostFiles.Log, TimeSpan.Zero);
        quiet.WriteFor(1, leader, static error => Assert.Equal(KvError.None, error));

        Assert.Null(leader.View.Stall);
        Assert.Equal(before, leader.View.Now);
    }

    /// <summary>A member with a hung page file can still persist its vote, so only the delay stops it.</summary>
    [Theory]
    [Seeds(8)]
    public void A_stalled_member_lets_a_healthy_one_win(int seed)
    {
        using var quiet = new QuietCluster(seed: seed);
        MemberProcess[] followers = quiet.Followers;
        followers[0].Host.Delay(HostFiles.Pages, Forever);
        quiet.WriteFor(6, quiet.Leader);

        quiet.Leader.Pause();

        quiet.Require(() => followers.Any(static follower => follower.View.IsLeader), seconds: 10);
        Assert.True(followers[1].View.IsLeader);
    }

    [Fact]
    public void A_stalled_member_that_alone_can_win_is_elected_and_hands_over()
    {
        using var quiet = new QuietCluster();
        MemberProcess leader = quiet.Leader;
        MemberProcess[] followers = quiet.Followers;
        followers[0].Host.Delay(HostFiles.Pages, Forever);
        quiet.WriteFor(6, leader);
        quiet.Cluster.Network[leader.Host.Id, followers[1].Host.Id].IsCut = true;
        quiet.WriteFor(1, leader);

        leader.Pause();

        quiet.Require(() => followers[1].View.IsLeader, seconds: 15);
        Assert.Equal(leader.View.Term + 2, followers[1].View.Term);
    }

    [Fact]
    public void A_follower_catches_up_after_a_long_hang()
    {
        using var quiet = new QuietCluster();
        MemberProcess follower = quiet.Followers[0];
        follower.Host.Delay(HostFiles.All, Forever);
        quiet.WriteFor(150, quiet.Leader, static error => Assert.Equal(KvError.None, error));

        follower.Host.Delay(HostFiles.All, TimeSpan.Zero);

        quiet.Convergence.Reach();
        quiet.Convergence.RequireEqual();
    }

    private static void RunTrial(string files, TimeSpan delay)
    {
        using var quiet = new QuietCluster();
        new HungDiskTrial(quiet.World, quiet.Cluster).Run(Enum.Parse<HostFiles>(files), delay);
        quiet.Convergence.Reach();
        quiet.Convergence.RequireEqual();
    }
}
