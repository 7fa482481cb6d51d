using Google.Protobuf;
using Kv.Grpc;
using Kv.Memory;
using Kv.Node.Tests.Apply;
using Kv.Node.Tests.Store;
using Kv.Server.Consensus;
using Kv.Store;
using Kv.Store.Leases;

namespace Kv.Node.Tests.Calls;

public sealed class StoreLimitTests : IDisposable
{
    private readonly ApplyHarness _world = new();
    private readonly CallBudget _memory = new(new MemoryBudget(), refusal: default);
    private readonly LeaseStore _leases;
    private readonly Quota _quota;

    public StoreLimitTests()
    {
        _leases = new LeaseStore(_world.Store.Backend, ttlMin: 1, keysMax: 2);
        var room = new StoreRoom(_world.Store, quotaBytes: 0, compactsBeforeFull: false);
        _quota = new Quota(_world.Store with { Leases = _leases }, log: null!, memberId: 1, room, gate: null!)
        {
            Memory = _memory,
            LeasesMax = 2,
        };
    }

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Grants_are_refused_at_the_limit_until_a_lease_ends()
    {
        _leases.Grant(1, ttl: 60, out _);
        Assert.Equal(KvError.None, _quota.CheckGrant());
        _leases.Grant(2, ttl: 60, out _);
        Assert.Equal(KvError.TooManyLeases, _quota.CheckGrant());
        _leases.Remove(1);
        Assert.Equal((KvError.None, 1L), (_quota.CheckGrant(), _quota.RefusedLeases));
    }

    [Fact]
    public void A_full_lease_takes_only_the_keys_that_it_has()
    {
        _leases.Grant(1, ttl: 60, out _);
        _leases.Attach(1, "a"u8);
        _leases.Attach(1, "b"u8);
        byte[] another = Some.Put("c", lease: 1).ToByteArray();
        byte[] nested = Some.Txn([Some.Op(Some.Txn([Some.Op(Some.Put("c", lease: 1))]))]).ToByteArray();

        Assert.Equal(KvError.TooManyLeaseKeys, _quota.CheckPut(another));
        Assert.Equal(KvError.TooManyLeaseKeys, _quota.CheckTxn(nested));
        Assert.Equal(KvError.None, _quota.CheckPut(Some.Put("a", lease: 1).ToByteArray()));
        Assert.Equal(KvError.None, _quota.CheckPut(Some.Put("c").ToByteArray()));
        Assert.Equal((2, 2L), (_leases.CountLargest(), _quota.RefusedLeaseKeys));
        _leases.Detach("a"u8);
        Assert.Equal(KvError.None, _quota.CheckPut(another));
    }

    [Theory]
    [InlineData(KvError.None, "+compact_rev_key")]
    [InlineData(KvError.None, "-a")]
    [InlineData(KvError.Overloaded, "+a")]
    [InlineData(KvError.Overloaded, "(+compact_rev_key|+a)")]
    public void A_full_member_takes_only_transactions_that_lead_to_free_memory(KvError expected, string operation)
    {
        _memory.IsMemoryFull = true;
        Assert.Equal(expected, _quota.CheckTxn(Some.Txn([operation]).ToByteArray()));
    }

    [Fact]
    public void The_compaction_marker_cannot_fill_the_rest_of_the_memory()
    {
        _memory.IsMemoryFull = true;
        byte[] claim = Some.Txn(["+compact_rev_key"]).ToByteArray();
        for (int count = 0; _quota.CheckTxn(claim) == KvError.None; count++)
        {
            Assert.InRange(count, 0, 50_000);
            _world.Store.Kv.Txn(claim, header: default, reply: null);
        }
    }
}
