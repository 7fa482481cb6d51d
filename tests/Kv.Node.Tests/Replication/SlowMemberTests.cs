namespace Kv.Node.Tests.Replication;

/// <summary>Tests a recently active follower that lags by more entries than the leader normally retains.</summary>
public sealed class SlowMemberTests
{
    // The leader takes a snapshot every 20 entries and keeps the 5 entries before it.
    private const int MissedPuts = 60;

    [Fact]
    public void A_slow_member_catches_up_from_the_log()
    {
        Assert.Equal(0, SnapshotsAfter(valueBytes: 10));
    }

    [Fact]
    public void A_slow_member_gets_a_snapshot_beyond_the_log_size_limit()
    {
        Assert.Equal(1, SnapshotsAfter(valueBytes: SteppedMember.SlowMemberBytesMax / (MissedPuts / 2)));
    }

    private static int SnapshotsAfter(int valueBytes)
    {
        using var cluster = new SteppedCluster();
        SteppedMember leader = cluster.Elect();
        cluster.Put(leader, "first", "x");
        SteppedMember slow = cluster.Followers.First();
        cluster.Network.Cut(leader.Id, slow.Id);
        string value = new('x', valueBytes);
        for (int put = 0; put < MissedPuts; put++)
            cluster.Put(leader, $"key{put}", value);

        cluster.Network.Heal();
        cluster.AssertEqual();
        return cluster.Network.SnapshotsSent;
    }
}
