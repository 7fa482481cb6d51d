using Kv.Raft;
using Kv.Replication;

namespace Kv.Node.Tests.Replication;

/// <summary>Tests how long the members keep the log for a voter that is down.</summary>
public sealed class SilentVoterTests : IDisposable
{
    // A member keeps 5 entries for catching up. The missed entries fit into its limit for slow members.
    private const int MissedPuts = 40;
    private const int CatchUpBytes = 5 * 100;
    private const int KeptTicks = 300;

    private SteppedCluster _cluster = Start(founders: 3);

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void A_restarted_voter_catches_up_from_the_log_which_is_then_dropped()
    {
        ulong away = KillFollower();
        Write(MissedPuts);

        Assert.Equal(0, SnapshotsAfterStartOf(away));
        _cluster.Tick(3);
        AssertLogsAreShort();
    }

    [Fact]
    public void A_follower_that_becomes_leader_has_kept_the_entries_too()
    {
        ulong away = KillFollower();
        for (int move = 0; move < 2; move++)
        {
            Write(MissedPuts / 2);
            SteppedMember next = _cluster.Followers.Single();
            _cluster.Leader.Inbox.Post(ReplicaEvent.Transfer(next.Id));
            _cluster.Until(() => next.View.IsLeader, "leadership has moved");
        }

        Write(MissedPuts / 2);
        Assert.Equal(0, SnapshotsAfterStartOf(away));
    }

    [Fact]
    public void A_rolling_restart_sends_no_snapshot()
    {
        for (int turn = 0; turn < 4; turn++)
        {
            ulong away = _cluster.Leader.Id.Value;
            _cluster.Kill(away);
            _cluster.Elect();
            Write(MissedPuts);
            Assert.Equal(0, SnapshotsAfterStartOf(away));
        }
    }

    [Fact]
    public void The_log_is_dropped_when_the_voter_has_been_silent_for_too_long()
    {
        ulong away = KillFollower();
        Write(MissedPuts);
        _cluster.Tick(KeptTicks);

        AssertLogsAreShort();
        Assert.Equal(1, SnapshotsAfterStartOf(away));
    }

    // The entries' bytes alone would fit. What they take in memory does not.
    [Fact]
    public void The_log_is_dropped_for_good_when_it_outgrows_its_limit()
    {
        ulong away = KillFollower();
        Write(SteppedMember.SlowMemberBytesMax / 100);

        AssertLogsAreShort();
        Assert.Equal(1, SnapshotsAfterStartOf(away));
    }

    [Fact]
    public void A_slow_follower_keeps_its_entries_when_those_of_a_silent_voter_are_dropped()
    {
        _cluster.Dispose();
        _cluster = Start(founders: 5);
        KillFollower();
        Write(MissedPuts * 2);
        _cluster.Network.Cut(_cluster.Leader.Id, _cluster.Followers.First().Id);
        for (int put = 0; put < MissedPuts * 2; put++)
            _cluster.Put(_cluster.Leader, "key", "value");

        _cluster.Network.Heal();
        _cluster.AssertEqual();
        Assert.Equal(0, _cluster.Network.SnapshotsSent);
    }

    [Fact]
    public void The_followers_of_a_healthy_cluster_are_asked_to_keep_nothing()
    {
        for (int put = 0; put < MissedPuts; put++)
            _cluster.Put(_cluster.Leader, "key", "value");
        _cluster.Tick();

        AssertLogsAreShort();
    }

    [Theory]
    [InlineData(5000, 300)]
    [InlineData(4999, 0)]
    public void Fewer_catch_up_entries_than_the_default_turn_it_off(ulong entries, int seconds) => Assert.Equal(
        TimeSpan.FromSeconds(seconds), new ReplicaOptions(TimeSpan.FromSeconds(1), 1, 1, entries).SilentVoterKept);

    private static SteppedCluster Start(int founders)
    {
        var cluster = new SteppedCluster(
            founders, adjust: (setup, _) => setup with { SilentVoterKept = TimeSpan.FromSeconds(KeptTicks / 10) });
        cluster.Put(cluster.Elect(), "first", "value");
        cluster.Tick(3);
        return cluster;
    }

    private ulong KillFollower()
    {
        NodeId follower = _cluster.Followers.First().Id;
        _cluster.Kill(follower.Value);
        return follower.Value;
    }

    // One put for each tick, so that the leader's quorum check finds the voter silent.
    private void Write(int count)
    {
        for (int put = 0; put < count; put++)
        {
            _cluster.Put(_cluster.Leader, "key", "value");
            _cluster.Tick();
        }
    }

    private int SnapshotsAfterStartOf(ulong member)
    {
        _cluster.Start(member);
        _cluster.AssertEqual();
        return _cluster.Network.SnapshotsSent;
    }

    private void AssertLogsAreShort() =>
        Assert.All(_cluster.Members, member => Assert.InRange(member.LogBytes, 1, CatchUpBytes));
}
