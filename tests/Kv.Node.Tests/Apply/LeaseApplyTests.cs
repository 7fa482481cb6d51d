using Etcdserverpb;
using Kv.Store;
using Kv.Store.Leases;
using Checkpoint = Etcdserverpb.LeaseCheckpoint;

namespace Kv.Node.Tests.Apply;

/// <summary>Tests applying lease requests.</summary>
public sealed class LeaseApplyTests : IDisposable
{
    private readonly ApplyHarness _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void A_lease_ends_with_all_its_keys_in_one_revision()
    {
        Grant(1, ttl: 100);
        foreach (string key in (string[])["c", "a", "b"])
            Assert.Equal(KvError.None, _world.Put(key, lease: 1));
        _world.Put("d");
        long before = _world.Store.Kv.CurrentRevision;

        Assert.Equal(KvError.None, Revoke(1));
        Assert.Equal(before + 1, _world.Store.Kv.CurrentRevision);
        Assert.Equal(1, _world.Store.Kv.KeyCount);
        Assert.Equal(KvError.LeaseNotFound, Revoke(1));
        Assert.Equal(KvError.LeaseNotFound, _world.Put("a", lease: 1));
        _world.Restart();
        Assert.Equal(0, _world.Store.Leases.Count);
        Assert.Equal(1, _world.Store.Kv.KeyCount);
    }

    [Fact]
    public void A_grant_returns_the_granted_TTL_or_an_error()
    {
        Grant(3, ttl: 1); // raised to the minimum TTL
        LeaseGrantResponse answer = Assert.IsType<LeaseGrantResponse>(_world.Answer);
        Assert.Equal((3, 2), (answer.ID, answer.TTL));
        Assert.Equal(KvError.LeaseExists, _world.Apply(new() { LeaseGrant = new() { ID = 3, TTL = 10 } }));
        Assert.Equal(KvError.LeaseNotFound, _world.Apply(new() { LeaseGrant = new() { ID = 0, TTL = 10 } }));
        Assert.Equal(
            KvError.LeaseTtlTooLarge,
            _world.Apply(new() { LeaseGrant = new() { ID = 4, TTL = LeaseStore.TtlMax + 1 } }));
        Grant(4, LeaseStore.TtlMax);
    }

    /// <summary>This must work at any cluster version, because kv-node clusters stay at 3.5.</summary>
    [Fact]
    public void A_checkpointed_remaining_TTL_survives_a_restart()
    {
        Grant(1, ttl: 100);
        _world.Apply(new() { ClusterVersionSet = new() { Ver = "3.5.0" } });
        var checkpoint = new LeaseCheckpointRequest();
        checkpoint.Checkpoints.Add(new Checkpoint { ID = 2, RemainingTTL = 7 }); // unknown lease
        checkpoint.Checkpoints.Add(new Checkpoint { ID = 1, RemainingTTL = 40 });
        Assert.Equal(KvError.None, _world.Apply(new() { LeaseCheckpoint = checkpoint }));
        Assert.Equal(40, Remaining());
        _world.Restart();
        Assert.Equal(40, Remaining());
    }

    private long Remaining()
    {
        Assert.True(_world.Store.Leases.TryFind(1, out Kv.Store.Leases.Lease? lease));
        return lease.RemainingTtl;
    }

    private void Grant(long id, long ttl) =>
        Assert.Equal(KvError.None, _world.Apply(new() { LeaseGrant = new() { ID = id, TTL = ttl } }));

    private KvError Revoke(long id) => _world.Apply(new() { LeaseRevoke = new() { ID = id } });
}
