using Kv.Raft;
using Kv.Store;

namespace Kv.Node.Tests.Replication;

/// <summary>etcd commits the entry for a second learner without recording whether its learner limit allows it.
/// </summary>
public sealed class SurplusLearnerTests : IDisposable
{
    private readonly LaggingFollowerCluster _world = new();

    public SurplusLearnerTests()
    {
        Assert.Equal(KvError.None, Add(MemberSetup.Member(4)));
        Assert.Equal(KvError.TooManyLearners, Add(MemberSetup.Member(5)));
    }

    [Fact]
    public void A_refused_learner_can_be_added_again_at_the_same_address()
    {
        Assert.Equal(KvError.None, Promote(4));

        Assert.Equal(KvError.None, Add(MemberSetup.Member(5) with { Id = 6 }));

        Assert.All(_world.Cluster.Members, member =>
            Assert.Equal([1UL, 2, 3, 4, 6], member.Store.Members.Members.Select(each => each.Id)));
    }

    [Fact]
    public void A_promoted_surplus_learner_votes_everywhere_after_snapshots_and_restarts()
    {
        _world.Miss();
        _world.CatchUp();
        Restart();

        Assert.Equal(KvError.None, Promote(5));
        Restart();

        Assert.All(_world.Cluster.Members, member =>
        {
            Assert.Equal([1UL, 2, 3, 5], member.Status.Conf.Voters.Select(voter => voter.Value));
            Assert.Equal(MemberSetup.Member(5).PeerUrls, member.Store.Members.Find(5)!.PeerUrls);
        });
    }

    [Fact]
    public void An_id_that_was_never_added_cannot_be_promoted() => Assert.Equal(KvError.MemberNotFound, Promote(6));

    public void Dispose() => _world.Dispose();

    private void Restart()
    {
        _world.Follower.Commit();
        _world.Cluster.Kill(_world.Id);
        _world.Cluster.Start(_world.Id);
        _world.Cluster.Elect();
        Assert.Empty(_world.Follower.Opened.Repairs);
    }

    private KvError Add(ClusterMember learner) => _world.Cluster.Change(
        _world.Leader,
        ConfChangeType.AddLearnerNode,
        learner.Id,
        MemberJson.Encode(learner with { IsLearner = true, Name = "", ClientUrls = [] }));

    private KvError Promote(ulong id) =>
        _world.Cluster.Change(_world.Leader, ConfChangeType.AddNode, id, MemberJson.EncodePromotion(id));
}
