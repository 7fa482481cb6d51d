using Kv.Raft;
using Kv.Store;

namespace Kv.Node.Tests.Replication;

/// <summary>A cluster with a partitioned follower that misses entries which the others then compact. It can catch up
/// only through a snapshot.</summary>
internal sealed class LaggingFollowerCluster : IDisposable
{
    // In these tests, a member compacts its log every 20 entries and keeps the last 5.
    private const int MissedPuts = 60;

    public LaggingFollowerCluster(int seed = 1)
    {
        Cluster = new SteppedCluster(seed: seed);
        Leader = Cluster.Elect();
        for (int put = 0; put < 10; put++)
            Cluster.Put(Leader, $"key{put}", "old");
        Id = Cluster.Followers.First().Id.Value;
    }

    public SteppedCluster Cluster { get; }

    public SteppedMember Leader { get; private set; }

    public ulong Id { get; }

    /// <summary>The follower's current instance, which changes when it restarts.</summary>
    public SteppedMember Follower => Cluster[Id];

    /// <summary>Partitions the follower while the other members keep writing.</summary>
    public void Miss(Action<SteppedMember>? also = null)
    {
        foreach (SteppedMember other in Cluster.Members.Where(member => member.Id.Value != Id))
            Cluster.Network.Cut(other.Id, new NodeId(Id));
        Cluster.Tick(25); // until the follower has no leader
        Leader = Cluster.Members.Single(member => member.View.IsLeader);
        also?.Invoke(Leader);
        for (int put = 0; put < MissedPuts; put++)
            Cluster.Put(Leader, $"key{put % 15}", $"{put}");
    }

    /// <summary>Heals the partition and waits until the follower has caught up.</summary>
    public void CatchUp()
    {
        Cluster.Network.Heal();
        Cluster.Until(
            () => Follower.View.Applied == Leader.View.Applied && Follower.View.Leader == Leader.Id,
            "the follower has caught up");
    }

    /// <summary>Applies a request through the leader.</summary>
    public void Apply(Etcdserverpb.InternalRaftRequest request)
    {
        Task<KvError> outcome = Leader.Begin(request);
        Cluster.Settle();
        Assert.Equal(KvError.None, outcome.WaitAsync(Eventually.Deadline).GetAwaiter().GetResult());
    }

    public void Dispose() => Cluster.Dispose();
}
